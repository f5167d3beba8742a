// Verifies the address that a server gives its clients. While the virtual IP has not responded, as after a rebuild or a
// move into another subnet, kubeconfigs and join commands name the server's own address. A failover changes nothing here.
import { serverClient } from "@triarch/cluster-api";
import { ownEndpoint, writeKubeconfigs } from "@triarch/host-files";
import { typedSettings, virtualIpUrl } from "@triarch/plans";
import type { Logger } from "@triarch/telemetry";
import type { HostOutcome } from "../reconcile/reconciler.ts";
import type { VirtualIp } from "../virtual-ip/virtual-ip.ts";
import type { InstalledHost } from "../installed/installed-host.ts";

/** The servers elect a holder well within this time. */
const electionMsMax = 20_000;
/** The reconciler waits meanwhile. */
const probeTimeoutMs = 2_000;
const probeIntervalMs = 100;

export class ClientAddress {
  readonly #host: InstalledHost;
  readonly #virtualIp: Pick<VirtualIp, "response">;
  readonly #logger: Logger;
  #check = { key: "", sinceMs: 0, hasResponded: false };

  constructor(host: InstalledHost, virtualIp: Pick<VirtualIp, "response">, logger: Logger) {
    this.#host = host;
    this.#virtualIp = virtualIp;
    this.#logger = logger;
  }

  /** The outcome as the operator and systemd see it: ready only once the address in the kubeconfig has responded. */
  async review(outcome: HostOutcome): Promise<HostOutcome> {
    if (outcome.report.state.kind !== "ready" || (await this.#verify())) return outcome;
    const state = { kind: "starting", message: `${this.#host.topology.urls.kubectl} does not respond yet` } as const;
    return { ...outcome, report: { ...outcome.report, state } };
  }

  async #verify(): Promise<boolean> {
    const { spec } = this.#host;
    if (spec.role === "agent") return true;
    const ownUrl = ownEndpoint(spec).apiUrl;
    const wantedUrl = virtualIpUrl(spec.settings) ?? ownUrl;
    const key = `${wantedUrl} ${ownUrl}`;
    if (this.#check.key !== key)
      this.#check = { key, sinceMs: this.#host.platform.clock.monotonicMs(), hasResponded: false };
    this.#check.hasResponded ||= await this.#responds(wantedUrl);
    if (this.#check.hasResponded) return this.#bypass(undefined, `the kubeconfig now names ${wantedUrl}`);
    const { problem } = this.#virtualIp.response;
    const isElecting =
      problem === undefined && this.#host.platform.clock.monotonicMs() - this.#check.sinceMs < electionMsMax;
    if (wantedUrl === ownUrl || isElecting || !(await this.#responds(ownUrl))) return false;
    const address = typedSettings(spec.settings).virtualIp;
    return this.#bypass(
      address,
      `the virtual IP ${address} does not respond, so the kubeconfig names ${ownUrl} until it does; ` +
        "`triarch status` shows the cause, and `triarch config set virtual-ip ADDRESS` changes it",
    );
  }

  /** @returns false if the files cannot be written. A full disk must not end the supervisor. */
  async #bypass(silentVirtualIp: string | undefined, announcement: string): Promise<boolean> {
    if (this.#host.spec.silentVirtualIp === silentVirtualIp) return true;
    try {
      await this.#host.update({ silentVirtualIp });
      await writeKubeconfigs(this.#host.topology, { platform: this.#host.platform });
    } catch {
      return false;
    }
    const level = silentVirtualIp === undefined ? "info" : "warn";
    this.#logger[level]({ url: this.#host.topology.urls.kubectl, silentVirtualIp }, announcement);
    return true;
  }

  async #responds(url: string): Promise<boolean> {
    const { topology } = this.#host;
    const kube = serverClient(
      this.#host.platform,
      { ...topology, urls: { ...topology.urls, api: [url] } },
      { timeoutMs: probeTimeoutMs },
    );
    const deadlineMs = this.#host.platform.clock.monotonicMs() + probeTimeoutMs;
    while (this.#host.platform.clock.monotonicMs() < deadlineMs) {
      const response = await kube.raw({ method: "GET", path: "/readyz" }).catch(() => undefined);
      if (response?.statusCode === 200) return true;
      await this.#host.platform.timers.sleep(probeIntervalMs);
    }
    return false;
  }
}

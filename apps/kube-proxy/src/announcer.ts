// Holds the load balancer addresses that this node is elected for, so that the kernel responds to ARP and NDP for them.
// Two holders at once do no harm, because every node has the Service's rules.
import { get } from "node:http";
import { announceAddress, AnnounceError } from "@triarch/machine";
import { isOnHostAddresses } from "@triarch/apimachinery";
import { connectedLink, linkWithAddress, listLinks, type Link } from "@triarch/cni";
import { systemPlatform } from "@triarch/platform";
import { familyOf, hostCidr } from "@triarch/packet-rules";
import { heldAddresses, holdAddresses, releaseAddress, type OwnAddress } from "./addresses.ts";
import { candidacies, type Candidacy } from "./announcer-election.ts";
import { internalIps, type ClusterView } from "./cluster-state.ts";
import type { ProxyContext } from "./context.ts";
import { SyncLoop } from "./sync-loop.ts";

const probePeriodMs = 1000;
const probeFailuresMax = 3;
/** The kernel removes an address that a dead process no longer renews. */
const lifetimeSeconds = 15;
const renewPeriodMs = 4000;
/** An announcement is repeated at each renewal for as long as the former holder may still respond. */
const advertiseForMs = 20_000;

export class Announcer {
  readonly loop = new SyncLoop("load balancer addresses", probePeriodMs, () => this.#sync(), {
    fixedPeriod: true,
    hasWork: () => this.#hasWork(),
  });
  readonly #context: ProxyContext;
  readonly #held = new Map<string, OwnAddress & { readonly sinceMs: number }>();
  /** Consecutive failed probes by node address. */
  #failures = new Map<string, number>();
  #links: readonly Link[] = [];
  /** Addresses that the host has by its own configuration, which must never be given a lifetime or removed. */
  #configuredIps = new Set<string>();
  #renewedAtMs = -Infinity;
  /** Ends the wait for a probe, which may be that of the node that has just been lost. */
  #onReachability = (): void => undefined;
  /** A failure that repeats is logged once. */
  readonly #problemsByDevice = new Map<string, string>();

  constructor(context: ProxyContext) {
    this.#context = context;
    context.reachability.onChange(() => {
      this.#onReachability();
      this.loop.request();
    });
    context.informers.services.onChange(this.loop.wake);
  }

  #hasWork(): boolean {
    const view = this.#context.view();
    if (view === undefined || this.#held.size > 0) return true;
    return !view.services.byIndex("type", "LoadBalancer").every(isOnHostAddresses);
  }

  async #sync(): Promise<void> {
    const { flags, component, isHealthy } = this.#context;
    const view = this.#context.view();
    if (view === undefined || !this.#hasWork()) return;
    const nowMs = component.clock.monotonicMs();
    const renew = nowMs - this.#renewedAtMs >= renewPeriodMs;
    if (renew) await this.#readLinks();
    const uplink = linkWithAddress(this.#links, flags.nodeIp[0] ?? internalIps(view.nodes.get(flags.nodeName))[0]);
    if (uplink === undefined) throw new Error("no interface has this node's address: check --node-ip");
    const isNeighbour = (ip: string): boolean => connectedLink([uplink], ip) !== undefined;
    const candidates = candidacies(view, flags.nodeName, isNeighbour, flags.serverIp);
    const elected = (await this.#elect(candidates, view)).filter((ip) => isHealthy() && !this.#configuredIps.has(ip));
    const lost = [...this.#held.values()].filter(({ ip }) => !elected.includes(ip));
    const won = elected.filter((ip) => !this.#held.has(ip));
    for (const address of lost) if (this.#held.delete(address.ip)) await releaseAddress(address);
    for (const ip of won)
      this.#held.set(ip, { ip, device: (connectedLink(this.#links, ip) ?? uplink).name, sinceMs: nowMs });
    if (lost.length + won.length > 0) {
      component.logger.info({ addresses: elected }, "announcing load balancer addresses");
      this.#closeHostPorts();
    } else if (!renew) return;
    await holdAddresses([...this.#held.values()], lifetimeSeconds);
    this.#renewedAtMs = nowMs;
    for (const address of this.#held.values()) if (nowMs - address.sinceMs < advertiseForMs) this.#advertise(address);
  }

  async #readLinks(): Promise<void> {
    const ours = new Set((await heldAddresses()).map(({ ip }) => ip));
    this.#links = await listLinks();
    this.#configuredIps = new Set(
      this.#links.flatMap((link) => link.addresses.map(({ ip }) => ip)).filter((ip) => !ours.has(ip)),
    );
  }

  async #elect(candidates: readonly Candidacy[], { nodes }: ClusterView): Promise<string[]> {
    const { reachability, flags } = this.#context;
    const isLost = (host: string): boolean =>
      reachability.lostNodes.values().some((name) => internalIps(nodes.get(name)).includes(host));
    const changed = Promise.withResolvers<false>();
    this.#onReachability = () => changed.resolve(false);
    const probes = [...new Set(candidates.flatMap(({ superiors }) => superiors))].map(async (host) => {
      const healthy = !isLost(host) && (await Promise.race([probe(host, flags.healthzPort), changed.promise]));
      return [host, healthy ? 0 : (this.#failures.get(host) ?? 0) + 1] as const;
    });
    this.#failures = new Map(await Promise.all(probes));
    // A holder gives an address up only to a node that has responded.
    const isDown = (host: string, ip: string): boolean =>
      isLost(host) || (this.#failures.get(host) ?? 0) >= (this.#held.has(ip) ? 1 : probeFailuresMax);
    return candidates.filter(({ ip, superiors }) => superiors.every((host) => isDown(host, ip))).map(({ ip }) => ip);
  }

  /** The node's own servers, such as sshd, must not be reachable at a Service's address. */
  #closeHostPorts(): void {
    for (const family of this.#context.flags.clusterCidr.map(familyOf)) {
      const ips = [...this.#held.keys()].filter((ip) => familyOf(ip) === family);
      const rules = ips.flatMap((ip) =>
        ["tcp", "udp"].map(
          (protocol) => `-A TRIARCH-INPUT -d ${hostCidr(ip)} -p ${protocol} -m conntrack --ctstate NEW -j REJECT`,
        ),
      );
      this.#context.setSection(family, "announced", { filter: { chains: [], rules } });
    }
  }

  /** After a failure the address is still held, and neighbors follow when their cache entries expire. */
  #advertise({ ip, device }: OwnAddress): void {
    const mac = this.#links.find(({ name }) => name === device)?.mac;
    if (mac === undefined) return;
    try {
      announceAddress(systemPlatform, { address: ip, device, mac });
      this.#problemsByDevice.delete(device);
    } catch (error) {
      if (!(error instanceof AnnounceError)) throw error;
      if (this.#problemsByDevice.get(device) === error.message) return;
      this.#problemsByDevice.set(device, error.message);
      const fields = { ip, code: error.failure.code, error: error.message };
      this.#context.component.logger.error(fields, "failed to announce a load balancer address");
    }
  }
}

function probe(host: string, port: number): Promise<boolean> {
  return new Promise((resolve) => {
    get({ host, port, path: "/livez", agent: false, signal: AbortSignal.timeout(probePeriodMs) })
      .on("response", (response) => resolve(response.resume().statusCode === 200))
      .on("error", () => resolve(false));
  });
}

// A supervisor's part in a cluster that spans sites. It holds the advertised address, keeps the way to the servers of its
// site, and publishes the WireGuard key of its kube-proxy. It runs beside the reconciler, which it never delays.
import { ipFamily } from "@triarch/apimachinery";
import { mayBeBehindNat, placeOf, readTls } from "@triarch/host-files";
import { messageOf, OperationError } from "@triarch/reporting";
import type { Logger } from "@triarch/telemetry";
import { TunnelFiles } from "@triarch/wireguard";
import { callServer, Unavailable } from "../join/join-client.ts";
import type { InstalledHost } from "../installed/installed-host.ts";
import { holdAddress, isOnInterface } from "../network/held-address.ts";
import { withPlacesOf, type PlacesMessage } from "../join/server-places.ts";
import type { PublishRequest } from "../port/site-routes.ts";
import { planSiteRules, syncSiteRules } from "../network/site-rules.ts";

const repairTask = "set up the addresses of this site";
const publishTask = "publish the WireGuard key";
const repairIntervalMs = 10_000;
const exchangeIntervalMs = 30_000;
/** While a server has not been told this one's place, or a key is not published. */
const retryMs = 2_500;
const callTimeoutMs = 5_000;

export class SiteKeeper {
  readonly #host: InstalledHost;
  readonly #logger: Logger;
  readonly #files: TunnelFiles;
  /** By task. */
  readonly #problems = new Map<string, string>();
  readonly #running = new Map<string, Promise<void>>();
  /** By the URL of a server. */
  #exchangeDueAtMs = new Map<string, number>();
  #repaired: { readonly key: string; readonly atMs: number } | undefined;
  #published: { readonly key: string; readonly atMs: number } | undefined;

  constructor(host: InstalledHost, logger: Logger) {
    this.#host = host;
    this.#logger = logger;
    this.#files = new TunnelFiles(host.platform, host.paths.wireGuard);
  }

  get problems(): readonly string[] {
    return [...this.#problems.values()];
  }

  /** Begins each task that is not still running. */
  follow(): void {
    this.#begin(repairTask, () => this.#repair());
    this.#begin("exchange the servers' private addresses", () => this.#exchangePlaces());
    this.#begin(publishTask, () => this.#publish());
  }

  /** Resolves when nothing changes the machine's addresses or rules any more. */
  async settled(): Promise<void> {
    await this.#running.get(repairTask);
  }

  #begin(what: string, task: () => Promise<"skipped" | void>): void {
    if (this.#running.has(what)) return;
    const running = task().then(
      (outcome) => {
        if (outcome !== "skipped") this.#problems.delete(what);
      },
      (error: unknown) => {
        // A cluster that is starting or has no quorum is reported elsewhere.
        if (error instanceof Unavailable) return this.#logger.debug({ error }, `cannot ${what} yet`);
        const remedy = error instanceof OperationError ? (error.remedy ?? []) : [];
        const problem = [`cannot ${what}: ${messageOf(error)}`, remedy].flat().join("; ");
        if (this.#problems.get(what) !== problem) this.#logger.warn({ error }, problem);
        this.#problems.set(what, problem);
      },
    );
    this.#running.set(
      what,
      running.finally(() => this.#running.delete(what)),
    );
  }

  async #repair(): Promise<void> {
    const { platform, spec } = this.#host;
    const address = mayBeBehindNat(spec.settings) ? spec.address : undefined;
    const rules = planSiteRules(placeOf(spec), spec.serverPlaces ?? []);
    const key = JSON.stringify([address, rules]);
    const atMs = platform.clock.monotonicMs();
    const isSame = key === this.#repaired?.key;
    if (isSame && (address === undefined || atMs - (this.#repaired?.atMs ?? 0) < repairIntervalMs)) return;
    await holdAddress(platform, address);
    if (rules.length > 0 || !isSame) await syncSiteRules(platform, ipFamily(spec.address) ?? "IPv4", rules);
    this.#repaired = { key, atMs };
  }

  /** A server tells all others, also when it has given up its private address. An agent reads from one. */
  async #exchangePlaces(): Promise<void> {
    const { platform, spec } = this.#host;
    const own = placeOf(spec);
    const isServer = spec.role === "server";
    if (own.privateAddress === undefined && !(isServer && spec.serverPlaces !== undefined)) return;
    const nowMs = platform.clock.monotonicMs();
    const urls = spec.servers.filter(({ name }) => name !== spec.name).map(({ apiUrl }) => apiUrl);
    const dueAtMs = new Map(urls.map((url) => [url, this.#exchangeDueAtMs.get(url) ?? 0]));
    this.#exchangeDueAtMs = dueAtMs;
    for (const apiUrl of urls.filter((url) => (dueAtMs.get(url) ?? 0) <= nowMs)) {
      dueAtMs.set(apiUrl, nowMs + retryMs);
      const message: PlacesMessage = isServer ? { own } : {};
      const response = await this.#call<PlacesMessage>(apiUrl, "places", message).catch(() => undefined);
      if (response === undefined) continue;
      await this.#host.setServerPlaces((known) => withPlacesOf(isServer ? known : [], response));
      for (const url of isServer ? [apiUrl] : urls) dueAtMs.set(url, nowMs + exchangeIntervalMs);
      if (!isServer) return;
    }
  }

  async #publish(): Promise<"skipped" | undefined> {
    const { platform, spec } = this.#host;
    const key = await this.#files.readRequest();
    if (key === undefined) return undefined;
    const request: PublishRequest = { name: spec.name, place: placeOf(spec), key };
    const atMs = platform.clock.monotonicMs();
    const previous = this.#published;
    if (previous?.key === JSON.stringify(request) && atMs - previous.atMs < retryMs) return "skipped";
    this.#published = { key: JSON.stringify(request), atMs };
    let failure: unknown;
    // Servers of different sites see an agent at different addresses, so a rejection by one is not final.
    for (const apiUrl of this.#host.topology.urls.api) {
      try {
        return void (await this.#call(apiUrl, "wireguard", request));
      } catch (error) {
        if (failure === undefined || failure instanceof Unavailable) failure = error;
      }
    }
    throw failure;
  }

  async #call<T>(apiUrl: string, action: string, body: object): Promise<T> {
    const { platform, paths, spec } = this.#host;
    const tls = await readTls(paths, spec.role === "server" ? "admin" : `${spec.name}-kubelet`, { platform });
    const source = spec.role === "agent" && isOnInterface(platform, spec.address) ? { localAddress: spec.address } : {};
    const options = { body, cert: tls.certificatePem, key: tls.keyPem, timeoutMs: callTimeoutMs, ...source, platform };
    return callServer<T>({ apiUrl, caPem: tls.caPem }, action, options);
  }
}

// Keeps this host's WireGuard device and routing rules equal to the Host objects, and tells the rest of kube-proxy which
// hosts it carries.
import { privateAddressBetween, type HostPlace } from "@triarch/apimachinery";
import { type Component, createInformer, type Informer, type KubeClient } from "@triarch/client";
import { linkWithAddress, type Link, type Route, type RoutingMode } from "@triarch/cni";
import {
  familiesOf,
  hostRoutes,
  lastResortRoutes,
  planMesh,
  planPlainAddresses,
  planRules,
  podRoutes,
  probeRoute,
  removeLink,
  syncDevice,
  syncLink,
  syncRoutingRules,
  tunnelAddresses,
  type Member,
  type MeshPlan,
  type OwnEnd,
} from "@triarch/wireguard";
import type { ClusterView } from "../cluster-state.ts";
import type { ProxyFlags } from "../flags.ts";
import type { SyncLoop } from "../sync-loop.ts";
import { type EarlySealOptions, sealEarly } from "./early-seal.ts";
import { Handshakes } from "./handshakes.ts";
import { hostsRef, membersOf, recordOf, type HostObject } from "./members.ts";
import type { OwnKey } from "./own-key.ts";
import { PathMtus } from "./path-mtus.ts";
import type { TunnelFacts } from "./seal-rules.ts";
import { describeTunnel } from "./tunnel-problem.ts";

/** What WireGuard over IPv6 adds to a packet; over IPv4 it is 20 bytes less. */
const overheadBytes = 80;
/** No path between providers carries more. */
const internetMtu = 1500;
/** Linux turns IPv6 off on a link below this. The routes get what the path really carries. */
const deviceMtuMin = 1280;
/** The tunnel stays this long after the last host has left it, while the other routing finds its paths. */
const lingerMs = 20_000;

export interface TunnelOptions {
  readonly flags: ProxyFlags;
  readonly component: Component;
  readonly place: HostPlace;
  readonly key: OwnKey;
}

export interface TunnelRoutes {
  readonly routes: readonly Route[];
  /** For destinations to which the other routing has no route yet. */
  readonly fallbackRoutes: readonly Route[];
}

export class Tunnel {
  /** The routing towards the hosts that the tunnel does not carry. */
  readonly plainMode: RoutingMode;
  readonly loops: readonly SyncLoop[];
  /** The device, the routes or the rules need a sync. */
  onDue: () => void = () => undefined;
  /** Undefined once the switch back has finished. */
  facts: TunnelFacts | undefined;
  readonly #options: TunnelOptions;
  readonly #own: OwnEnd;
  readonly #handshakes: Handshakes;
  readonly #mtus: PathMtus;
  readonly #listeners: (() => void)[] = [];
  #hosts: Informer<HostObject> | undefined;
  #view: ClusterView | undefined;
  #mesh: MeshPlan = { peers: [], links: [], problems: [] };
  #plainAddresses: ReadonlySet<string> = new Set();
  #unusedSinceMs: number | undefined;
  #isFinished = false;

  constructor(options: TunnelOptions) {
    const { flags, component, place, key } = (this.#options = options);
    this.plainMode = key.plain?.mode ?? "direct";
    this.#own = { ...place, port: flags.wireguardPort, clusterCidrs: flags.clusterCidr };
    this.#handshakes = new Handshakes(component, () => this.onDue());
    const address = tunnelAddresses(place.address).IPv4;
    this.#mtus = new PathMtus({ component, address, port: flags.healthzPort, onChange: () => this.onDue() });
    this.loops = [key.loop, this.#handshakes.loop, this.#mtus.loop];
  }

  /** Drops plain text from the start, if the stored state says that all traffic is encrypted. */
  sealEarly(scope: Pick<EarlySealOptions, "family" | "ownership">): Promise<void> {
    const { flags, component, key } = this.#options;
    // A server may have taken an agent's address while this host was off.
    const directPorts = [...new Set(key.peers.flatMap((peer) => peer.directPorts ?? []))];
    const carried = key.peers.map(({ address }) => ({ address, directPorts }));
    const facts = { own: this.#own, carried, isSealed: key.plain === undefined };
    return sealEarly(facts, { ...scope, flags, component });
  }

  /** Resolves when the Host objects have been listed. `view` must be synced before the first `plan`. */
  start(client: KubeClient, view: ClusterView): Promise<void> {
    const { clock, rng, logger, platform, signal } = this.#options.component;
    this.#view = view;
    this.#hosts = createInformer<HostObject>({ client, clock, rng, logger, ref: hostsRef }, { platform });
    const factsOf = (host: HostObject): string => JSON.stringify([recordOf(host), host.metadata?.ownerReferences]);
    this.#hosts.onChange((event) => {
      if (event.type !== "updated" || factsOf(event.object) !== factsOf(event.previous)) this.onDue();
    });
    return this.#hosts.start(signal);
  }

  /** For a change of `facts`. */
  onFacts(listener: () => void): void {
    this.#listeners.push(listener);
  }

  carries(hostAddress: string): boolean {
    return !this.#isFinished && !this.#plainAddresses.has(hostAddress);
  }

  /** Where this host connects to a server's API. A provider's NAT may not lead back into its own network. */
  readonly serverAddress = (address: string): string => {
    const member = this.#mesh.links.find((link) => link.member.address === address)?.member;
    return (member && privateAddressBetween(this.#own, member)) ?? address;
  };

  get problem(): string | undefined {
    if (this.#isFinished || this.#view === undefined) return undefined;
    const { key, flags } = this.#options;
    return describeTunnel({
      view: this.#view,
      flags,
      mesh: this.#mesh,
      keyProblem: key.loop.problem,
      isKeyShown: key.isShown,
      plainAddresses: this.#plainAddresses,
      silentKeys: this.#handshakes.silentKeys(),
    });
  }

  /**
   * Decides which hosts the tunnel carries. It changes nothing in the kernel.
   * @param hostAddresses of the other nodes and servers
   */
  plan(hostAddresses: readonly string[]): void {
    if (this.#isFinished || this.#hosts === undefined || this.#view === undefined) return;
    const { flags, place, key } = this.#options;
    const all = membersOf(this.#hosts.lister.list(), this.#view, flags.clusterCidr);
    // After a change of this host's address, its record still has the former one.
    const isOwn = (member: Member): boolean => member.address === place.address || member.publicKey === key.publicKey;
    key.observe(all.find(({ address }) => address === place.address));
    this.#mesh = planMesh(
      { ...place, publicKey: key.publicKey },
      all.filter((member) => !isOwn(member)),
    );
    this.#planSwitch(hostAddresses.filter((address) => address !== place.address));
    const facts = this.#isFinished
      ? undefined
      : { own: this.#own, carried: this.#carried(), isSealed: key.plain === undefined };
    if (JSON.stringify(facts) === JSON.stringify(this.facts)) return;
    this.facts = facts;
    key.setPeers(facts?.carried ?? []);
    for (const listener of this.#listeners) listener();
  }

  #planSwitch(hostAddresses: readonly string[]): void {
    const { flags, key, component } = this.#options;
    const members = this.#mesh.links.map(({ member }) => member);
    const confirmed = this.#mesh.links.filter(({ peerKey }) => this.#handshakes.has(peerKey));
    const addresses = planPlainAddresses({
      plainAddresses: key.plain === undefined ? [] : key.plain.addresses,
      hostAddresses,
      members,
      confirmedAddresses: new Set(confirmed.map(({ member }) => member.address)),
      isLeaving: !flags.wireguard,
      isShownLeaving: key.isShownLeaving,
    });
    const isSealed = flags.wireguard && addresses.length === 0;
    if (isSealed && key.plain !== undefined) component.logger.info({}, "all pod traffic of this host is encrypted");
    key.setPlain(isSealed ? undefined : { mode: this.plainMode, addresses });
    this.#plainAddresses = new Set(addresses);
    const nowMs = component.clock.monotonicMs();
    const isUnused = !flags.wireguard && key.isShownLeaving && members.every(({ isLeaving }) => isLeaving);
    this.#unusedSinceMs = isUnused ? (this.#unusedSinceMs ?? nowMs) : undefined;
    this.#isFinished = nowMs - (this.#unusedSinceMs ?? nowMs) >= lingerMs;
  }

  #carried(): Member[] {
    return this.#mesh.links.map(({ member }) => member).filter(({ address }) => this.carries(address));
  }

  /** Applies the plan to the device and the routing rules. @throws CommandError */
  async apply(links: readonly Link[]): Promise<void> {
    if (this.#isFinished) return this.#remove(links);
    const { flags, key, component } = this.#options;
    const { platform } = component;
    const own = this.#own;
    const families = familiesOf(own);
    const addresses = tunnelAddresses(own.address);
    const mtu = deviceMtu(links, own);
    await syncLink(platform, links, { mtu, addresses: families.map((family) => addresses[family]) });
    const before = await syncDevice(platform, { privateKey: key.privateKey, port: own.port, peers: this.#mesh.peers });
    const members = this.#mesh.links.map(({ member }) => member);
    for (const family of families)
      await syncRoutingRules(platform, family, planRules({ ...own, probePort: flags.healthzPort }, members, family));
    const awaited = this.#mesh.links.filter(({ member }) => flags.wireguard && !this.carries(member.address));
    this.#handshakes.observe(before, {
      peerKeys: this.#mesh.peers.map(({ publicKey }) => publicKey),
      awaitedKeys: awaited.map(({ peerKey }) => peerKey),
    });
    this.#mtus.setPaths(mtu, this.#carried());
  }

  /** @param hasDevice false if `apply` has failed. The routes that keep packets from leaving unencrypted still apply. */
  routes(hasDevice: boolean): TunnelRoutes {
    if (this.#isFinished) return { routes: [], fallbackRoutes: [] };
    const own = this.#own;
    const carried = this.#carried();
    const waiting = this.#mesh.links.map(({ member }) => member).filter((member) => !carried.includes(member));
    const routes = [
      ...lastResortRoutes(own.clusterCidrs),
      probeRoute,
      ...carried.flatMap((member) => podRoutes(own, member, this.#mtus.of(member))),
      ...carried.flatMap((member) => hostRoutes(own, member, this.#mtus.of(member))),
    ];
    if (!hasDevice) return { routes: routes.filter(({ type }) => type === "unreachable"), fallbackRoutes: [] };
    return { routes, fallbackRoutes: waiting.flatMap((member) => podRoutes(own, member, undefined)) };
  }

  async #remove(links: readonly Link[]): Promise<void> {
    if (this.#hosts === undefined) return;
    const { platform, logger } = this.#options.component;
    this.#mtus.setPaths(0, []);
    this.#handshakes.observe(undefined, { peerKeys: [], awaitedKeys: [] });
    for (const family of familiesOf(this.#own)) await syncRoutingRules(platform, family, []);
    await removeLink(platform, links);
    this.#options.key.retire();
    this.#hosts = undefined;
    logger.info({}, "removed the WireGuard tunnel, which no host uses any more");
  }
}

function deviceMtu(links: readonly Link[], { address, privateAddress }: HostPlace): number {
  const uplinks = [address, privateAddress].flatMap((ip) => linkWithAddress(links, ip) ?? []);
  return Math.max(deviceMtuMin, Math.min(internetMtu, ...uplinks.map(({ mtu }) => mtu)) - overheadBytes);
}

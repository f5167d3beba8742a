// Presents a local cluster to the reconciler: each server and worker of cluster.json is one host.
import { serversOf } from "@triarch/cluster-api";
import { assertDefined } from "@triarch/base";
import {
  ensureCredentials,
  idsOf,
  localTopology,
  membershipOf,
  memberStateOf,
  peerUrlOf,
  storedSettings,
  writeClusterSpec,
  type ClusterPaths,
  type ClusterSpec,
  type Topology,
} from "@triarch/host-files";
import { firstIncarnation, type DesiredHost, type HostChange, type Membership } from "@triarch/plans";
import type { Platform } from "@triarch/platform";
import type { Machine } from "../machine/machine.ts";

export class LocalMachine implements Machine {
  readonly #platform: Platform;
  readonly keptStoreSuffix = "replaced";
  /** From `member add` and `member replace`, for this run only. A level takes effect with the next write. */
  readonly serverLogLevels = new Map<string, string | undefined>();
  localAgents: Machine["localAgents"];
  readonly #paths: ClusterPaths;
  readonly #logLevel: string | undefined;
  readonly #filesChanged: () => Promise<void>;
  #state: { readonly spec: ClusterSpec; readonly topology: Topology; readonly hosts: readonly DesiredHost[] };

  /** @param options.logLevel for this run only */
  constructor(
    platform: Platform,
    spec: ClusterSpec,
    paths: ClusterPaths,
    options: { logLevel: string | undefined; filesChanged: () => Promise<void> },
  ) {
    this.#platform = platform;
    this.#paths = paths;
    this.#logLevel = options.logLevel;
    this.#filesChanged = options.filesChanged;
    this.#state = this.#stateOf(spec);
  }

  get spec(): ClusterSpec {
    return this.#state.spec;
  }

  get topology(): Topology {
    return this.#state.topology;
  }

  get hosts(): readonly DesiredHost[] {
    return this.#state.hosts;
  }

  /** While the supervisor runs, only it writes cluster.json. */
  async write(spec: ClusterSpec): Promise<void> {
    await writeClusterSpec(this.#paths, spec, { platform: this.#platform });
    this.#state = this.#stateOf(spec);
  }

  /** Addresses, servers and the incarnation never change here: a restore replaces all stores at once. */
  record(host: string, { membership, settings }: HostChange): Promise<void> {
    const spec = { ...this.spec, ...(settings && storedSettings(settings)) };
    return this.write(membership === undefined ? spec : withMembership(spec, host, membership));
  }

  renewCertificates({ rotate }: { readonly rotate: boolean }): Promise<void> {
    return ensureCredentials(this.topology, this.#platform.clock.nowMs(), { force: rotate, platform: this.#platform });
  }

  async writeFiles(): Promise<void> {
    await ensureCredentials(this.topology, this.#platform.clock.nowMs(), { platform: this.#platform });
    await this.#filesChanged();
  }

  #stateOf(spec: ClusterSpec) {
    const base = localTopology(spec, this.#paths);
    const settings = { ...base.settings, ...(this.#logLevel !== undefined && { "log-level": this.#logLevel }) };
    const servers = base.servers.map((server) => ({ ...server, logLevel: this.serverLogLevels.get(server.name) }));
    const topology = { ...base, settings, servers };
    return { spec, topology, hosts: localHosts(spec, base) };
  }
}

function localHosts(spec: ClusterSpec, { servers: apiServers, workers }: Topology): readonly DesiredHost[] {
  const endpoints = serversOf({ spec });
  const host = (name: string, address: string) => ({
    name,
    address: { current: address, moves: 0, isLocal: true, former: [] },
    incarnation: firstIncarnation(spec.clusterId),
    servers: [],
    formerServers: [],
    settings: { values: spec.settings ?? {}, ...spec.sharedSettings },
    isFirstJoin: false,
    mustConfirm: false,
  });
  const servers = spec.masters.map((server, i): DesiredHost => {
    const store = apiServers[i]?.store;
    const ids = store && idsOf(store, server.name);
    const endpoint = { ...assertDefined(endpoints[i], "each server has an endpoint"), ...(ids && { id: ids.id }) };
    return {
      ...host(server.name, server.advertiseIp ?? "127.0.0.1"),
      role: "server",
      endpoint,
      membership: membershipOf(server, ids),
    };
  });
  const agents = workers.map(({ name, ip }): DesiredHost => {
    const endpoint = { name, apiUrl: "", etcdUrl: "", peerUrl: "" };
    return { ...host(name, ip), role: "agent", endpoint, membership: { kind: "none" } };
  });
  return [...servers, ...agents];
}

function withMembership(spec: ClusterSpec, host: string, membership: Membership): ClusterSpec {
  const current = spec.masters.find(({ name }) => name === host);
  const keepsMember = membership.kind === "member" && membership.initialMembers === undefined;
  const base = keepsMember || current === undefined ? spec : withPinnedIds(spec);
  const identity =
    membership.kind === "member"
      ? { memberId: membership.id, joined: true as const }
      : { memberId: undefined, joined: undefined };
  const change = { ...memberStateOf(membership), ...(keepsMember ? {} : identity) };
  return { ...base, masters: base.masters.map((server) => (server.name === host ? { ...server, ...change } : server)) };
}

/** The ids of the first members derive from their peer URLs. They are written down before the members change. */
export function withPinnedIds(spec: ClusterSpec): ClusterSpec {
  if (spec.storeId !== undefined) return spec;
  const store = {
    clusterToken: spec.clusterId,
    members: spec.masters.map((server) => ({ name: server.name, peerUrl: peerUrlOf(server) })),
  };
  const servers = spec.masters.map((server) => ({ ...server, memberId: idsOf(store, server.name).id }));
  return { ...spec, masters: servers, storeId: idsOf(store, spec.masters[0]?.name ?? "").storeId };
}

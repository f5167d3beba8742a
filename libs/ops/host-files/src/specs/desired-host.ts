// host.json as the plan's model, and back.
import { assertDefined } from "@triarch/base";
import { clusterIdOf, memberIdOf } from "@triarch/etcd-server";
import {
  firstIncarnation,
  nextIncarnationNumber,
  type ActiveMembership,
  type DesiredHost,
  type HostAddress,
  type HostChange,
  type Membership,
  type Settings,
} from "@triarch/plans";
import { OperationError } from "@triarch/reporting";
import { ownEndpoint, type HostSpec, type StoreIdentity } from "./host-spec.ts";
import { membershipOf, memberStateOf, storedSettings } from "./stored-state.ts";

export function desiredHostOf(spec: HostSpec, mustConfirm: boolean): DesiredHost {
  const { name, role, servers, formerServers = [], addressHistory } = spec;
  const address = { current: spec.address, moves: 0, isLocal: false, former: [], ...addressHistory };
  const membership: Membership =
    role === "agent" ? { kind: "none" } : membershipOf(spec, spec.store && idsOf(spec.store, name));
  const ids =
    membership.kind === "member" ? { id: membership.id, ...(address.moves > 0 && { moves: address.moves }) } : {};
  return {
    name,
    role,
    address,
    endpoint: { ...ownEndpoint(spec), ...ids },
    incarnation: spec.incarnation ?? firstIncarnation(spec.clusterId),
    membership,
    servers,
    formerServers,
    settings: { values: spec.settings, ...spec.sharedSettings },
    isFirstJoin: spec.joining === true,
    mustConfirm,
    mayRejoin: spec.mayRejoin,
  };
}

/** The ids of a member and its store. Those of a founder derive from the peer URL that it had then. */
export function idsOf(store: StoreIdentity, name: string): { readonly id: string; readonly storeId: string } {
  const idOf = ({ id, peerUrl }: StoreIdentity["members"][number]): bigint =>
    id === undefined ? memberIdOf([peerUrl], store.clusterToken) : BigInt(`0x${id}`);
  const own = store.members.find((member) => member.name === name);
  if (own === undefined) throw new OperationError("damaged", `the stored list of members lacks ${name}`);
  return { id: idOf(own).toString(16), storeId: store.clusterId ?? clusterIdOf(store.members.map(idOf)).toString(16) };
}

export function withHostChange(spec: HostSpec, change: HostChange): HostSpec {
  const { address, membership, settings, ...rest } = change;
  let next: HostSpec = { ...spec, ...rest, ...(settings && storedSettings(settings)) };
  if (address !== undefined) next = withAddress(next, address);
  if (membership === undefined || membership.kind === "none") return next;
  const store = membership.kind === "member" ? storeIdentityOf(next, membership) : undefined;
  // A voter's data must be kept, so its join is no longer rolled back.
  const isVoter = membership.kind === "member" && !membership.isLearner;
  // The first change of a restored member records that it has started.
  return {
    ...next,
    ...memberStateOf(membership),
    store,
    joining: isVoter ? undefined : next.joining,
    original: undefined,
  };
}

/** The settings that named the old address follow it. */
function withAddress(spec: HostSpec, { current, ...addressHistory }: HostAddress): HostSpec {
  const follow = (settings: Settings): Settings => {
    const stale = (["advertise-address", "bind-address"] as const).filter((name) => settings[name] === spec.address);
    return { ...settings, ...Object.fromEntries(stale.map((name) => [name, current])) };
  };
  const { trial } = spec.sharedSettings ?? {};
  const previous = trial && { ...trial.previous, values: follow(trial.previous.values) };
  const sharedSettings =
    trial && previous ? { ...spec.sharedSettings, trial: { ...trial, previous } } : spec.sharedSettings;
  return { ...spec, address: current, addressHistory, settings: follow(spec.settings), sharedSettings };
}

function storeIdentityOf(spec: HostSpec, { id, storeId, initialMembers }: ActiveMembership): StoreIdentity | undefined {
  if (initialMembers === undefined) return spec.store;
  const own = ownEndpoint(spec);
  const others = initialMembers
    .filter((member) => member.id !== id)
    .map((member) => ({ name: member.name || member.id, id: member.id, peerUrl: member.peerUrl }));
  const members = [...others, { name: own.name, id, peerUrl: own.peerUrl, clientUrl: own.etcdUrl }];
  return { clusterToken: spec.clusterId, clusterId: storeId, members, joined: true };
}

/** The next incarnation, after a restore or a recovery on this server. `old` is absent in an empty directory. */
export function withNewIncarnation(restored: HostSpec, old: HostSpec | undefined, nowMs: number): HostSpec {
  const store = assertDefined(restored.store, "a restored server has a member");
  const { id, storeId } = idsOf(store, restored.name);
  const isSameCluster = old?.clusterId === restored.clusterId;
  const former = isSameCluster ? [...old.servers, ...(old.formerServers ?? [])] : [];
  const formerServers = former.filter(({ name }) => name !== restored.name);
  const incarnation = {
    clusterId: restored.clusterId,
    number: nextIncarnationNumber(restored.incarnation?.number ?? 0, nowMs),
    storeId,
    origin: { ...ownEndpoint(restored), id },
    admitted: [...new Set(formerServers.map(({ name }) => name))],
  };
  const sharedSettings = { shared: restored.sharedSettings?.shared };
  const addressHistory = old?.address === restored.address ? restored.addressHistory : undefined;
  return { ...restored, incarnation, formerServers, sharedSettings, addressHistory };
}

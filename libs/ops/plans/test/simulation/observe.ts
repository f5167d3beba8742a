// A simulated host's observations, and its report to its peers.
import { urlOf, yearMs, type SimulatedMachine, type Store, type World } from "./world.ts";
import { expectedStoreId } from "../../src/host/plan-incarnation.ts";
import { compareIncarnations } from "../../src/model/incarnation.ts";
import type { GroupState, ObservedHost, Peer, ProcessGroup, Quorum } from "../../src/model/observed.ts";
import { settingsTargetOf, type ServerProgress } from "../../src/rollout/plan-rollout.ts";

export function fingerprintOf({ desired }: SimulatedMachine, group: ProcessGroup): string {
  return JSON.stringify([desired.address.current, group === "port" ? "" : desired.settings.values]);
}

export function peerOf(world: World, machine: SimulatedMachine): Peer & ServerProgress {
  return reportOf(machine, world.quorumOf(machine));
}

function reportOf(machine: SimulatedMachine, quorum: Store | undefined): Peer & ServerProgress {
  const { desired, run } = machine;
  const { name, incarnation, endpoint, servers, settings } = desired;
  const isApiReady = quorum !== undefined && machine.disk.data !== undefined;
  return {
    name,
    incarnation,
    endpoint,
    servers,
    isApiReady,
    runId: run?.id ?? "",
    hasQuorum: isApiReady,
    isServing: run?.apiserver !== undefined,
    state: run?.state ?? { kind: "starting", message: "" },
    settings: {
      inEffect: settings.values,
      shared: settings.shared,
      isOnTrial: settings.trial !== undefined,
      failure: settings.failure,
    },
  };
}

/** The servers whose supervisor ports respond at these URLs. */
function serversAt(world: World, machine: SimulatedMachine, urls: readonly (string | undefined)[]) {
  return world.machines.filter(
    (other) =>
      other !== machine &&
      other.run?.groups.has("port") &&
      urls.includes(urlOf(other.address)) &&
      world.reaches(machine, other),
  );
}

/** Calls the known servers, which thereby learn of this host. */
function exchange(world: World, machine: SimulatedMachine): readonly SimulatedMachine[] {
  const { desired, run, joinUrl } = machine;
  const known = [
    ...desired.servers,
    desired.endpoint,
    ...[...(run?.callers.values() ?? [])].map(({ endpoint }) => endpoint),
  ];
  const responding = serversAt(world, machine, [joinUrl, ...known.map(({ apiUrl }) => apiUrl)]);
  const former = serversAt(
    world,
    machine,
    desired.formerServers.map(({ apiUrl }) => apiUrl),
  );
  const own = { ...reportOf(machine, undefined), isServing: false };
  for (const other of [...responding, ...former]) {
    if (desired.role === "agent") other.run?.notices.push(desired.incarnation);
    else other.run?.callers.set(own.runId, own);
  }
  return responding;
}

function quorumView({ id, members }: Store): Quorum {
  const started = members.filter(({ name, isLearner }) => name !== "" && !isLearner);
  const servers = started.map(({ id, name, peerUrl }) => ({ name, apiUrl: peerUrl, etcdUrl: peerUrl, peerUrl, id }));
  return {
    storeId: id,
    leaderId: "",
    members,
    servers: servers.sort((left, right) => (left.name < right.name ? -1 : 1)),
  };
}

export function observe(
  world: World,
  machine: SimulatedMachine,
): { observed: ObservedHost; responding: readonly SimulatedMachine[] } {
  const { desired, disk, certificate, run } = machine;
  if (run === undefined) throw new Error("only a running host observes");
  const isServer = desired.role === "server";
  const issuedAtMs = certificate?.address === desired.address.current ? certificate.issuedAtMs : undefined;
  const ageMs = world.nowMs + machine.clockOffsetMs - (issuedAtMs ?? Infinity);
  const mayCall = ageMs >= 0 && ageMs < yearMs;
  const responding = mayCall ? exchange(world, machine) : [];
  const callers = [...run.callers.values()];
  const quorums = new Map([machine, ...responding].map((other) => [other, world.quorumOf(other)]));
  // Any store that responds may be observed, also another incarnation's: the plan has to reject it.
  const stores = isServer ? [...quorums.values()].filter((store) => store !== undefined) : [];
  const store = stores.find(({ id }) => id === expectedStoreId(desired)) ?? stores[0];
  const { isApiReady } = reportOf(machine, quorums.get(machine));
  const source = [machine, ...responding].find((other) => quorums.get(other) && (other === machine || !isServer));
  const home =
    source && compareIncarnations(source.desired.incarnation, desired.incarnation) === 0
      ? quorums.get(source)
      : undefined;
  const rollout = home?.cluster.status?.storeId === home?.id ? home?.cluster.status : undefined;
  const groupState = (group: ProcessGroup): GroupState => {
    const isWanted =
      group === "node" ? !isServer : isServer && (group === "port" || desired.membership.kind === "member");
    if (!run.groups.has(group)) return isWanted ? "absent" : "empty";
    if (run.groups.get(group) !== fingerprintOf(machine, group)) return "outdated";
    return group === "apiserver" && run.apiserver?.settings.timing === "broken" ? "failing" : "running";
  };
  const observed: ObservedHost = {
    runId: run.id,
    hasAddress: machine.address === desired.address.current,
    detectedAddress: machine.address,
    credentials:
      issuedAtMs === undefined
        ? undefined
        : { notBeforeMs: issuedAtMs, renewAtMs: issuedAtMs + yearMs / 2, notAfterMs: issuedAtMs + yearMs },
    store: {
      isUnreachable: false,
      tag: disk.tag,
      hasLog: disk.data?.hasLog === true,
      hasDatabase: disk.data !== undefined,
    },
    groups: {
      port: groupState("port"),
      apiserver: groupState("apiserver"),
      control: groupState("control"),
      node: groupState("node"),
    },
    peers: mayCall ? [...responding.map((other) => reportOf(other, quorums.get(other))), ...callers] : undefined,
    notices: run.notices.splice(0),
    quorum: mayCall && store !== undefined ? quorumView(store) : undefined,
    learnerLag: isApiReady ? 0 : undefined,
    isApiReady,
    inEffect: desired.settings.values,
    nodeProblem: undefined,
    target: rollout && settingsTargetOf(rollout, desired),
    orders: undefined,
    versions: undefined,
    serverAgeMs: world.nowMs - (run.apiserver?.sinceMs ?? world.nowMs),
    trialAgeMs: world.nowMs - run.trialSinceMs,
  };
  return { observed, responding };
}

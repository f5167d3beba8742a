// The faults that hit a simulated cluster, and the operator's actions.
import type { Rng } from "@triarch/base";
import { record } from "./execute.ts";
import { endpointOf, urlOf, yearMs, type SimulatedMachine, type World } from "./world.ts";
import { storeOwner } from "../../src/host/plan-membership.ts";
import type { Membership, QuorumMember } from "../../src/model/desired.ts";
import { compareIncarnations, firstIncarnation, nextIncarnationNumber } from "../../src/model/incarnation.ts";
import type { HostRole } from "../../src/settings/role.ts";

export function addHost(world: World, name: string, role: HostRole): void {
  const address = world.nextId("address");
  const [first] = world.machines;
  const founder = { kind: "member", id: "founder", storeId: "first", isLearner: false, store: "new" } as const;
  const joining: Membership = role === "agent" ? { kind: "none" } : { kind: "joining" };
  const host = {
    name,
    role,
    formerServers: [],
    servers: [],
    isFirstJoin: false,
    mustConfirm: false,
    address: { current: address, moves: 0, isLocal: false, former: [] },
    incarnation: firstIncarnation("cluster"),
    membership: first === undefined ? founder : joining,
    settings: { values: {} },
  };
  const endpoint = endpointOf(host);
  const desired = { ...host, endpoint, servers: [first?.desired.endpoint ?? endpoint] };
  const machine = { desired, disk: {}, address, clockOffsetMs: 0, side: 0 };
  if (first === undefined) {
    const members = [{ id: founder.id, name, peerUrl: endpoint.peerUrl, isLearner: false }];
    world.stores.set("first", { id: "first", members, cluster: { spec: {}, generation: 1, status: undefined } });
  }
  world.machines.push(machine);
  world.boot(machine);
}

/** `snapshot restore` or `recover` on a stopped server. The snapshot holds the Cluster object of an earlier time. */
function restore(world: World, machine: SimulatedMachine): void {
  const { name, servers, formerServers, incarnation, address, settings } = machine.desired;
  const [storeId, id] = [world.nextId("store"), world.nextId("member")];
  const members = [{ id, name, peerUrl: urlOf(address.current), isLearner: false }];
  world.stores.set(storeId, { id: storeId, members, cluster: structuredClone(world.stores.get("first")!.cluster) });
  machine.run = undefined;
  machine.disk = {
    data: { storeId, memberId: id, hasLog: false },
    tag: { owner: storeOwner({ storeId, id }), phase: "restored" },
  };
  record(machine, { membership: { kind: "member", id, storeId, isLearner: false, store: "tagged" } });
  const former = [...servers, ...formerServers].filter((server) => server.name !== name);
  const number = nextIncarnationNumber(incarnation.number, world.nowMs + machine.clockOffsetMs);
  const origin = machine.desired.endpoint;
  record(machine, {
    incarnation: { ...incarnation, number, storeId, origin, admitted: former.map((server) => server.name) },
    servers: [origin],
    formerServers: former,
    settings: settings.trial?.previous ?? { values: settings.values, shared: settings.shared },
  });
  world.boot(machine);
}

/** @returns its name, for the trace */
export function accident(world: World, rng: Rng): string {
  const pick = <T>(items: readonly T[]): T => items[rng.int(items.length)]!;
  const machine = pick(world.machines);
  const server = pick(world.machines.filter(({ desired }) => desired.role === "server"));
  const accidents: Record<string, () => unknown> = {
    crash: () => (machine.run = undefined),
    boot: () => world.machines.forEach((each) => world.boot(each)),
    "lose a disk": () => (server.disk = {}),
    "unmount a disk": () => ([server.unmounted, server.disk] = [server.disk, {}]),
    "mount a disk": () => server.unmounted && ([server.disk, server.unmounted] = [server.unmounted, undefined]),
    partition: () => world.machines.forEach((each) => (each.side = rng.int(2))),
    "heal the partition": () => world.machines.forEach((each) => (each.side = 0)),
    "clock jump": () => (machine.clockOffsetMs = pick([0, 0, -2, -0.1, 0.7, 3]) * yearMs),
    "new address": () => (machine.address = world.nextId("address")),
    "new addresses for all": () => world.machines.forEach((each) => (each.address = world.nextId("address"))),
    restore: () => world.quorumOf(server) === undefined && restore(world, server),
    "change a setting": () => {
      const { cluster } = world.quorumOf(server) ?? {};
      if (cluster === undefined) return;
      cluster.spec = { timing: pick(["fast", "default", "broken"]), "oidc-client-id": world.nextId("client") };
      cluster.generation += 1;
    },
  };
  const name = pick(Object.keys(accidents));
  accidents[name]?.();
  return `${name} (${machine.desired.name} or ${server.desired.name})`;
}

/** The directory of a server that is up, started on another machine that reaches it. */
export function copyOf(world: World, original: SimulatedMachine): SimulatedMachine {
  const copy = {
    ...original,
    disk: structuredClone(original.disk),
    address: world.nextId("address"),
    isCopy: true,
    run: undefined,
  };
  world.boot(copy);
  return copy;
}

/** Follows the remedies that blocked and rejected hosts report, and does nothing else. */
export function operate(world: World, { mayRestore }: { readonly mayRestore: boolean }): void {
  const servers = world.machines.filter(({ desired }) => desired.role === "server");
  const newest = servers.toSorted((left, right) =>
    compareIncarnations(right.desired.incarnation, left.desired.incarnation),
  );
  const isNewest = (machine: SimulatedMachine) =>
    compareIncarnations(machine.desired.incarnation, newest[0]!.desired.incarnation) === 0;
  const serving = servers.find((machine) => isNewest(machine) && world.quorumOf(machine) !== undefined);
  for (const machine of world.machines) machine.joinUrl = urlOf((serving ?? newest[0]!).address);
  // `--advertise-address`, for a host that moved before it had seen its first address.
  for (const machine of world.machines) {
    const { address } = machine.desired;
    if (!address.isLocal && address.current !== machine.address)
      record(machine, { address: { ...address, requested: machine.address } });
  }
  if (serving === undefined) return mayRestore ? restore(world, newest[0]!) : undefined;
  const store = world.quorumOf(serving)!;
  for (const machine of servers) {
    if (machine.desired.membership.kind === "removed") record(machine, { mayRejoin: true });
    // The servers remove a learner that stays away.
    const isOwned = ({ id, peerUrl }: QuorumMember) =>
      servers.some(({ desired }) => desired.endpoint.id === id || desired.endpoint.peerUrl === peerUrl);
    store.members = store.members.filter((member) => !member.isLearner || isOwned(member));
  }
}

// Carries out actions in the simulated world, with the store's own rules for membership, and checks each one.
import { fingerprintOf } from "./observe.ts";
import { endpointOf, Violation, type SimulatedMachine, type Store, type World } from "./world.ts";
import type { HostChange, QuorumMember } from "../../src/model/desired.ts";
import { compareIncarnations } from "../../src/model/incarnation.ts";
import type { ObservedHost } from "../../src/model/observed.ts";
import type { HostAction } from "../../src/model/plan.ts";

export function record(machine: SimulatedMachine, change: HostChange): void {
  const before = machine.desired;
  const changed = { ...before, ...change };
  if (compareIncarnations(changed.incarnation, before.incarnation) < 0)
    throw new Violation(`${before.name} went back to an older incarnation`);
  machine.desired = { ...changed, endpoint: endpointOf(changed) };
}

export function execute(world: World, machine: SimulatedMachine, action: HostAction, observed: ObservedHost): void {
  const { desired, run } = machine;
  const store = world.stores.get(observed.quorum?.storeId ?? "");
  if (run === undefined) return;
  switch (action.kind) {
    case "record":
      return record(machine, action.change);
    case "issue-certificates":
      machine.certificate = { issuedAtMs: world.nowMs + machine.clockOffsetMs, address: desired.address.current };
      return;
    case "run":
      run.groups.set(action.group, fingerprintOf(machine, action.group));
      return action.group === "apiserver" ? startServer(world, machine) : undefined;
    case "stop":
      run.groups.delete(action.group);
      if (action.group === "apiserver") run.apiserver = undefined;
      return;
    case "set-store-aside":
      machine.disk = {};
      return;
    case "tag-store":
      machine.disk.tag = action.tag;
      return;
    case "apply-settings": {
      const { values, shared } = desired.settings;
      const trial = { host: desired.name, generation: action.target.generation, previous: { values, shared } };
      run.trialSinceMs = world.nowMs;
      return record(machine, { settings: { values: action.target.values, shared: action.target.values, trial } });
    }
    case "adopt-settings":
      return record(machine, { settings: { values: action.values, shared: action.values } });
    case "restart":
      machine.run = undefined;
      return world.boot(machine);
    case "confirm-join":
      return;
    default:
      if (store !== undefined && world.hasQuorum(store.id)) changeMembers(world, machine, store, action);
  }
}

function startServer(world: World, { desired, disk, run, isCopy }: SimulatedMachine): void {
  const { name, membership, settings } = desired;
  if (membership.kind !== "member" || run === undefined)
    throw new Violation(`${name} started a server without a member`);
  if (isCopy === true) throw new Violation(`a copy of ${name} started its member`);
  if (disk.data === undefined && world.startedMembers.has(membership.id)) {
    throw new Violation(`${name} started an empty store in place of one that it had`);
  }
  if (disk.data !== undefined && disk.data.memberId !== membership.id)
    throw new Violation(`${name} started on another member's data`);
  run.apiserver = {
    memberId: membership.id,
    storeId: membership.storeId,
    settings: settings.values,
    sinceMs: world.nowMs,
  };
}

function changeMembers(world: World, { desired }: SimulatedMachine, store: Store, action: HostAction): void {
  const { name, incarnation, endpoint, membership } = desired;
  if (store.id !== (incarnation.storeId || "first"))
    throw new Violation(`${name} changed the members of another incarnation`);
  const isUp = ({ id }: QuorumMember) =>
    world.machines.some((other) => other.run?.apiserver?.memberId === id && world.quorumOf(other));
  const update = (id: string, change: Partial<QuorumMember>) =>
    (store.members = store.members.map((member) => (member.id === id ? { ...member, ...change } : member)));
  const { peerUrl = endpoint.peerUrl } = action.kind === "update-member" ? action : {};
  const isTaken = store.members.some((member) => member.peerUrl === peerUrl);
  const isStandby = membership.kind === "joining" && membership.staysLearner === true;
  const mayJoinTogether = store.members.length === 2;
  const allowsLearner = (member: QuorumMember) =>
    member.isLearner ? member.name !== "" || mayJoinTogether : isStandby || isUp(member);
  if (action.kind === "add-learner" && !isTaken && store.members.every(allowsLearner)) {
    store.members = [
      ...store.members,
      { id: world.nextId("member"), name: "", peerUrl: endpoint.peerUrl, isLearner: true },
    ];
  }
  if (action.kind === "promote") update(action.id, { isLearner: false });
  if (action.kind === "update-member" && !isTaken) update(action.id, { peerUrl });
  if (action.kind === "remove-member") store.members = store.members.filter(({ id }) => id !== action.id);
}

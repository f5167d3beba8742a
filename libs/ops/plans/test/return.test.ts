import type { Settings } from "@triarch/apimachinery";
import t from "tap";
import { addHost } from "./simulation/accidents.ts";
import { observe, peerOf } from "./simulation/observe.ts";
import { Simulation } from "./simulation/simulate.ts";
import { planHost } from "../src/host/plan-host.ts";
import type { ActiveMembership, DesiredHost } from "../src/model/desired.ts";
import type { ObservedHost, Peer } from "../src/model/observed.ts";

const simulation = new Simulation(1, {});
const { world } = simulation;
for (const name of ["s1", "s2"]) addHost(world, name, "server");
for (let round = 0; round < 20; round++) simulation.round({ boots: true });
const [first, second] = [world.machines[0]!, world.machines[1]!];
const running = observe(world, second).observed;
const stopped = {
  ...running,
  isApiReady: false,
  groups: { ...running.groups, apiserver: "absent", control: "absent" },
} as const;
const joining = { kind: "joining" } as const;

/** The plan of s2 while its server is stopped. */
function planOf(desired: Partial<DesiredHost>, observed: Partial<ObservedHost> = {}, peer: Partial<Peer> = {}) {
  const peers = [{ ...peerOf(world, first), ...peer }];
  return planHost({ ...second.desired, ...desired }, { ...stopped, peers, ...observed }, world.nowMs);
}

t.test("--rejoin applies to one removal, and never to a later one", async (t) => {
  const membership = { kind: "removed", cause: "member removed" } as const;
  t.match(planOf({ membership }).state, { kind: "refused" });
  t.strictSame(planOf({ membership, mayRejoin: true, settings: { values: { standby: "true" } } }).actions, [
    { kind: "record", change: { mayRejoin: undefined, membership: { kind: "joining", staysLearner: true } } },
  ]);
  t.match(planOf({ mayRejoin: true }).actions, [{ change: { mayRejoin: undefined }, announcement: /no effect/ }]);
  t.same(planOf({ mayRejoin: true }, { quorum: undefined }).actions, [{ kind: "run", group: "apiserver" }]);
});

t.test("a returning server takes the keys and the changes that it has missed, and keeps its other flags", async (t) => {
  const shared: Settings = { "encryption-provider-config": "sha256:a", "oidc-client-id": "old" };
  const values = { ...shared, "encryption-provider-config": "sha256:b", timing: "fast" };
  const inEffect = { ...shared, "oidc-client-id": "new" };
  const actionsOf = (isOnTrial: boolean) =>
    planOf(
      { membership: joining, settings: { values, shared } },
      { inEffect: values },
      { settings: { inEffect, shared, isOnTrial } },
    ).actions;
  t.same(actionsOf(false), [
    { kind: "adopt-settings", names: ["encryption-provider-config", "oidc-client-id"], values: inEffect },
  ]);
  t.same(actionsOf(true), [], "but none that may be rolled back");
});

t.test("a standby follows a restore as a standby", async (t) => {
  const membership = { ...(second.desired.membership as ActiveMembership), isLearner: true, staysLearner: true };
  const incarnation = { ...first.desired.incarnation, number: 1, storeId: "restored", admitted: ["s2"] };
  t.match(planOf({ membership }, {}, { incarnation }).actions, [
    { change: { membership: { kind: "joining", staysLearner: true } } },
  ]);
});

t.test("a new member starts only with the cluster's keyring", async (t) => {
  const membership = { ...(second.desired.membership as ActiveMembership), isLearner: true, store: "tagged" } as const;
  const store = { ...stopped.store, hasLog: false, tag: { ...stopped.store.tag!, phase: "blank" } } as const;
  const actionsOf = (keyring: string) =>
    planOf({ membership }, { store, keyring, quorum: undefined }, { installed: { keyring: "current" } }).actions;
  t.same(actionsOf("old"), []);
  t.same(actionsOf("current"), [{ kind: "run", group: "apiserver" }]);
});

t.test("a server that is shut out by other CAs names them, whatever its state", async (t) => {
  const shutOut = { quorum: undefined, otherCasAt: "https://192.0.2.1:6443" };
  const store = { isUnreachable: false, tag: undefined, hasLog: false, hasDatabase: false };
  for (const { state } of [
    planOf({}, shutOut),
    planOf({ membership: joining }, shutOut),
    planOf({}, { ...shutOut, store }),
  ])
    t.match(state, { kind: "blocked", message: "other CAs", remedy: "--rejoin --join https://192.0.2.1:6443 --token" });
});

t.test("a host waits for an address that a setting names, and follows a detected one", async (t) => {
  const { address } = second.desired;
  const gone = { hasAddress: false, detectedAddress: "10.0.0.7" };
  t.match(planOf({}, gone).actions, [{ change: { address: { current: "10.0.0.7" } } }]);
  t.match(planOf({}, { addressDevice: "wg0" }).actions, [{ change: { address: { device: "wg0" } } }]);
  for (const name of ["advertise-address", "bind-address"]) {
    const settings = { values: { [name]: address.current } };
    const { actions, state } = planOf({ settings }, gone);
    t.same(actions, [], name);
    t.match(state, { kind: "blocked", remedy: "`triarch server --advertise-address IP`" });
    const moved = planOf({ settings, address: { ...address, requested: "10.0.0.9" } }, gone);
    t.match(moved.actions, [{ change: { address: { current: "10.0.0.9" } } }]);
  }
});

t.test("a server that has only the keys of a backup does not join a copy of its cluster", async (t) => {
  const incarnation = { clusterId: "copy", number: 1, storeId: "copied", admitted: [] };
  t.match(planOf({ membership: joining }, {}, { incarnation }).state, { kind: "blocked", code: "wrongCluster" });
});

t.test("of two learners with one name, at most one gets a vote", async (t) => {
  const membership = { ...(second.desired.membership as ActiveMembership), isLearner: true };
  const planWith = (ownName: string, otherName: string) => {
    const members = [
      ...running.quorum!.members.map((member) =>
        member.id === membership.id ? { ...member, name: ownName, isLearner: true } : member,
      ),
      { id: "other", name: otherName, isLearner: true, peerUrl: "https://other" },
    ];
    return planOf({ membership }, { groups: running.groups, learnerLag: 0, quorum: { ...running.quorum!, members } });
  };
  t.same(planWith("", "").actions, []);
  t.same(planWith("s2", "").actions, [{ kind: "promote", id: membership.id }]);
  t.match(planWith("s2", "s2").state, { kind: "refused", code: "alreadyExists" });
});

t.test("a host remembers the addresses that were beside its own, and stays ready meanwhile", async (t) => {
  const address = { ...second.desired.address, prefixLength: 24, foreign: ["10.0.0.200"] };
  const seeing = (...others: string[]) =>
    planOf({ address }, { ...running, addressLink: { prefixLength: 24, others } });
  t.same([seeing().actions, seeing("10.0.0.200").actions], [[], []]);
  t.match(seeing("10.0.0.201"), {
    state: { kind: "ready" },
    actions: [{ change: { address: { foreign: ["10.0.0.201", "10.0.0.200"] } } }],
  });
});

t.test("an agent without certificates follows its address, and a server first looks for its original", async (t) => {
  const gone = { hasAddress: false, detectedAddress: "10.0.0.7", peers: undefined, credentials: undefined };
  const agent = { role: "agent", membership: { kind: "none" } } as const;
  t.match(planOf(agent, gone).actions, [{ change: { address: { current: "10.0.0.7" } } }]);
  t.same(planOf({}, gone).actions, [{ kind: "issue-certificates" }]);
});

t.test("a joining server waits for the member that had its address", async (t) => {
  const store = { isUnreachable: false, tag: undefined, hasLog: false, hasDatabase: false };
  const { state } = planOf({ name: "s3", membership: joining }, { store });
  t.match(state, { kind: "blocked", remedy: "start s2" });
});

t.test("servers that swap addresses get each other's peer URL", async (t) => {
  const swapping = new Simulation(1, {});
  const settle = () => {
    for (let round = 0; round < 30; round++) swapping.round({ boots: true });
    const { members } = swapping.world.stores.get("first")!;
    return Object.fromEntries(members.map(({ name, peerUrl }) => [name, peerUrl]));
  };
  for (const name of ["s1", "s2", "s3"]) addHost(swapping.world, name, "server");
  const { s1, s2, s3 } = settle();
  const [left, right] = [swapping.world.machines[0]!, swapping.world.machines[1]!];
  [left.address, right.address] = [right.address, left.address];
  t.same(settle(), { s1: s2, s2: s1, s3 });
});

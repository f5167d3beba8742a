import t from "tap";
import {
  firstIncarnation,
  type HostReport,
  type RolloutStatus,
  type RotatedKey,
  type SharedSettings,
} from "@triarch/plans";
import { problemLine } from "../src/cluster/problem.ts";
import type { StatusFacts } from "../src/status/facts.ts";
import { confirmQuorum, type MemberStatus } from "../src/status/members.ts";
import { networkWarnings } from "../src/status/network-warnings.ts";
import { pressureWarnings } from "../src/status/pressure-warnings.ts";
import { clusterProblems, toleratedFailures } from "../src/status/problems.ts";

const hourMs = 3_600_000;
const nowMs = 100 * hourMs;
const names = ["s1", "s2", "s3"];

function report(name: string, change: Partial<HostReport> = {}): HostReport {
  return {
    name,
    role: "server",
    runId: name,
    address: "127.0.0.1",
    zone: "",
    version: "1",
    incarnation: firstIncarnation("c"),
    endpoint: { name, apiUrl: "", etcdUrl: "", peerUrl: "" },
    servers: [],
    hasQuorum: true,
    isServing: true,
    isApiReady: true,
    state: { kind: "ready" },
    storeId: "a",
    memberRole: "voter",
    certificatesExpireAtMs: 0,
    keyFingerprints: { ca: "1", sa: "2" },
    settings: withSettings({}),
    problems: [],
    ...change,
  };
}

function withSettings(inEffect: SharedSettings, shared = inEffect): HostReport["settings"] {
  return { inEffect, shared, isOnTrial: false, failure: undefined };
}

function members(...roles: MemberStatus["role"][]): StatusFacts["members"] {
  return roles.map((role, i) => ({
    name: `s${i + 1}`,
    role,
    etcdUrl: `https://s${i + 1}:2379`,
    errors: role === "unreachable" ? ["down"] : [],
    storeId: role === "unreachable" ? "" : "a",
  }));
}

const api = { nodes: [], agents: [], rollout: undefined };
const held = (...keys: RotatedKey[]): Partial<StatusFacts> => ({
  api: { ...api, droppedRotation: { id: "r", keys, phase: "issue" } },
});
const healthy: StatusFacts = {
  nowMs,
  machine: { name: "s1", root: "/data", command: "server", isSupervised: true, processes: [], overdueCertificates: 0 },
  members: members("leader", "follower", "follower"),
  reports: names.map((name) => report(name)),
  api,
  backups: undefined,
  failedReads: [],
};
const third = (change: Partial<HostReport>) => ({ reports: [report("s1"), report("s2"), report("s3", change)] });
const versioned = (...versions: string[]) => names.map((name, i) => report(name, { version: versions[i]! }));
const rollout = (phase: RolloutStatus["phase"], turn?: string) => ({
  api: {
    ...api,
    rollout: { storeId: "a", observedGeneration: 2, phase, turn, target: {}, settled: {}, message: "why" },
  },
});
const backup = (ageMs: number, failure: { error?: string } = {}) => ({
  backups: {
    schedule: { intervalMs: hourMs, directory: "/b", keepCount: 1 },
    last: { atMs: nowMs - ageMs, goodAtMs: nowMs - ageMs, member: "s1", durationMs: 1, ...failure },
  },
});
const restored = { incarnation: { ...firstIncarnation("c"), number: 5 }, storeId: "b" };
const otherKey = third({ settings: withSettings({ "encryption-provider-config": "sha256:abc" }) });
const silent = members("unreachable", "unreachable", "unreachable");
const restarting = third({ state: { kind: "starting", message: "" } });
const agent = { name: "a1", role: "agent", address: "", state: "Ready" } as const;
const node = { name: "a1", ready: false, internalIp: "", podCidr: "", runtime: "", renewedAt: "" };

const cases: Record<string, readonly [Partial<StatusFacts>, ...RegExp[]]> = {
  "a healthy cluster": [{}],
  "servers without reports": [{ reports: [] }],
  "a server that is one minor version ahead": [{ reports: versioned("0.6.0-dev", "0.6.0", "0.7.0-dev") }],
  "hosts that are two behind": [
    {
      reports: versioned("0.7.0", "0.7.0", "0.5.0"),
      api: {
        ...api,
        agents: [
          { ...agent, version: "0.5.1" },
          { ...agent, name: "a2", version: "0.9.0" },
        ],
      },
    },
    /^versionSkew s3 runs 0.5.0, .* behind 0.7.0, and is rejected; on s3, install each minor version/,
    /^versionSkew a1 runs 0.5.1/,
  ],
  "two leaders": [{ members: members("leader", "leader", "follower") }, /^split .*s1 and s2 each lead/],
  "two stores, without reports": [
    {
      reports: [],
      members: healthy.members.map((member) => ({ ...member, storeId: member.name === "s3" ? "b" : "a" })),
    },
    /^split .*store a on s1, s2 and store b on s3; .*--rejoin/,
  ],
  "two incarnations, without a quorum": [
    { ...third(restored), members: silent, api: undefined },
    /^split .*incarnation 5 on s3/,
    /^member quorum is lost/,
    /s1/,
    /s2/,
    /s3/,
  ],
  "another incarnation that does not serve": [third({ ...restored, isServing: false })],
  "another signing key": [third({ keyFingerprints: { ca: "1", sa: "3" } }), /^keysDiffer the sa key .*3 on s3; copy/],
  "another encryption configuration": [otherKey, /^keysDiffer .*none on s1, s2 and abc on s3/],
  "the same during a rollout": [{ ...otherKey, ...rollout("Progressing") }],
  "a flag that disagrees": [
    third({ settings: withSettings({ timing: "fast" }, {}) }),
    /^hostDisagrees s3 .*--timing; /,
  ],
  "agents without a record": [
    third({
      unregisteredHosts: [
        { name: "a8", hasNode: false },
        { name: "a9", hasNode: true },
      ],
    }),
    /^hostUnregistered agent a8 .* is rejected; .*--join URL --token TOKEN/,
    /^hostUnregistered agent a9 .*kubectl delete node a9.*--join URL --token TOKEN/,
  ],
  "a server that a restore left out": [
    third({ unregisteredHosts: [{ name: "s4", hasNode: false, isServer: true }] }),
    /^hostUnregistered server s4 .*server --rejoin/,
  ],
  "a blocked host": [
    third({ state: { kind: "blocked", code: "storeMissing", message: "no store", remedy: "mount it" } }),
    /^hostBlocked s3 is blocked: no store; mount it$/,
  ],
  "an agent's rules": [
    { api: { ...api, agents: [{ ...agent, problems: ["rules fail"] }] } },
    /^hostFailing a1: rules fail; /,
  ],
  "a node that is not ready": [
    { api: { ...api, nodes: [{ ...node, runtime: "docker://28" }] } },
    /^nodeNotReady node a1 is not ready; run `triarch doctor`.*`kubectl delete node a1`/,
  ],
  "a server that is lost": [
    {
      members: members("leader", "follower", "unreachable"),
      api: { ...api, nodes: [{ ...node, name: "s3", runtime: "docker://28" }] },
    },
    /^member s3 is unreachable: down; start it, or run `triarch member remove s3` if it is gone for good$/,
    /^nodeNotReady .* or `triarch member remove s3` if it is gone for good$/,
  ],
  "a moved node without a host": [
    { api: { ...api, nodes: [{ ...node, runtime: "" }] } },
    /^nodeNotReady .*`--name a1`/,
  ],
  "a node without a network": [
    { api: { ...api, nodes: [{ ...node, networkProblem: "no CNI" }] } },
    /^nodeNotReady node a1 is not ready: no CNI$/,
  ],
  "a rollback": [rollout("RolledBack"), /^rolloutFailed .*rolled back: why; /],
  "a rejected change": [rollout("Rejected"), /^rolloutFailed .*rejected: why; /],
  "a server that restarts in its turn": [{ ...restarting, ...rollout("Progressing", "s3") }],
  "a rollout that waits": [{ ...restarting, ...rollout("Progressing") }, /^rolloutStuck .*member remove s3/],
  "a held rotation of Secrets": [held("secrets"), /^rotationHeld .*phase issue.*`triarch secrets-encryption rotate`/],
  "a held rotation of tokens": [held("service-account"), /^rotationHeld .*`triarch certs rotate-service-account-key`/],
  "a held rotation of CAs": [held("ca", "peer-ca"), /^rotationHeld .*`triarch certs rotate-ca ca peer-ca`/],
  "a held rotation that no command began": [
    held("ca", "secrets"),
    /^rotationHeld .*{"id":"r","keys":\["ca","secrets"]}/,
  ],
  "one late backup": [backup(2 * hourMs)],
  "a stale backup": [backup(3 * hourMs), /^backupStale .*3h old/],
  "a backup from the future": [backup(-hourMs), /^backupStale .*future/],
  "a failed backup": [backup(0, { error: "no space" }), /^backupFailed .*no space/],
  "closed etcd ports": [{ machine: undefined, members: silent }, /^etcdUnreachable .*s1:2379/],
};

for (const [name, [change, ...expected]] of Object.entries(cases)) {
  t.test(name, async (t) => {
    const lines = clusterProblems({ ...healthy, ...change }).map(
      (problem) => `${problem.code} ${problemLine(problem)}`,
    );
    t.equal(lines.length, expected.length, lines.join("\n"));
    t.match(lines, expected);
    for (const { code, subject } of clusterProblems({ ...healthy, ...change })) t.ok(subject, `${code} has a subject`);
  });
}

const subjectsOf = (change: Partial<StatusFacts>) => [
  ...new Set(clusterProblems({ ...healthy, ...change }).map(({ subject }) => subject)),
];

t.test("the symptoms of a lost machine have one subject", async (t) => {
  const unreached = "s1-proxy: cannot reach the pods of s3: the VXLAN tunnel carries nothing";
  const failover = { stage: "Blocked", message: "db-0 waits", isBlocked: true };
  const nodes = [
    { ...node, name: "s1", ready: true, unfenceable: "it lacks witnesses" },
    { ...node, name: "s3", failover },
  ];
  const lost = {
    members: members("leader", "follower", "unreachable"),
    reports: [report("s1", { problems: [unreached] }), report("s2")],
    api: { ...rollout("Progressing").api, nodes },
  };
  t.strictSame(
    clusterProblems({ ...healthy, ...lost }).map(({ code }) => code),
    ["member", "hostFailing", "nodeNotReady", "podsWaiting", "nodeUnfenceable", "rolloutStuck"],
  );
  t.strictSame(subjectsOf(lost), ["machine/s3"]);
});

t.test("a host that reaches no other node's pods is the subject itself", async (t) => {
  for (const problem of [
    "cannot reach the pods of s1, s2: the VXLAN",
    "cannot reach the pods of s1: this host has no route",
  ])
    t.strictSame(subjectsOf(third({ problems: [problem] })), ["machine/s3"]);
});

t.test("the symptoms of a lost quorum, and of a dead bucket, have one subject each", async (t) => {
  const reports = [report("s1", { problems: ["s1-scheduler keeps exiting"] })];
  t.strictSame(subjectsOf({ members: members("follower", "unreachable", "unreachable"), reports, api: undefined }), [
    "quorum",
  ]);
  t.strictSame(subjectsOf(backup(3 * hourMs, { error: "connection refused" })), ["backups"]);
});

t.test("a snapshot that fails on a full disk is a symptom of that machine", async (t) => {
  const nodes = [{ ...node, name: "s1", ready: true, pressures: ["DiskPressure"] }];
  t.strictSame(subjectsOf({ ...backup(0, { error: "no space" }), api: { ...api, nodes } }), ["machine/s1"]);
});

t.test("members without a leader are queried again, with more patience", async (t) => {
  const timeoutsUntil = async (leadsAfter: number): Promise<readonly number[]> => {
    const timeoutsMs: number[] = [];
    const found = () => members(timeoutsMs.length >= leadsAfter ? "leader" : "unreachable") as readonly MemberStatus[];
    const [last] = await confirmQuorum(found(), async (timeoutMs) => (timeoutsMs.push(timeoutMs), found()));
    t.equal(last?.role, leadsAfter === Infinity ? "unreachable" : "leader");
    return timeoutsMs;
  };
  t.strictSame(await timeoutsUntil(0), []);
  t.strictSame(await timeoutsUntil(1), [2_000]);
  t.strictSame(await timeoutsUntil(Infinity), [2_000, 4_000]);
  const alone = (role: MemberStatus["role"]) => members(role, "unreachable", "unreachable") as readonly MemberStatus[];
  t.strictSame(
    await confirmQuorum(alone("leader"), async () => alone("follower")),
    alone("follower"),
    "so is a leader without most members",
  );
});

t.test("tolerated failures", async (t) => {
  const tolerated = (...roles: MemberStatus["role"][]) => toleratedFailures({ ...healthy, members: members(...roles) });
  t.equal(tolerated("leader"), 0);
  t.equal(tolerated("leader", "follower", "follower"), 1);
  t.equal(tolerated("leader", "follower", "unreachable"), 0);
  t.equal(tolerated("leader", "follower", "learner"), 0);
  t.equal(tolerated("leader", "follower", "follower", "follower", "follower"), 2);
  t.equal(tolerated("follower", "unreachable", "unreachable"), null);
});

t.test("servers that a third-party network does not reach get a warning", async (t) => {
  const change = { settings: withSettings({ "pod-routing": "none" }), servers: [report("s1").endpoint] };
  const facts = { ...healthy, api: { ...api, nodes: [{ ...node, name: "s2" }] } };
  t.match(networkWarnings({ ...facts, reports: names.map((name) => report(name, change)) }), [/so s1, s3 cannot/]);
  t.strictSame(networkWarnings(facts), []);
});

t.test("a ready node under pressure gets a warning", async (t) => {
  t.match(pressureWarnings([{ ...node, name: "a1", pressures: ["DiskPressure"] }]), [
    /a1 has DiskPressure.*free space/,
  ]);
  t.strictSame(pressureWarnings([node]), []);
});

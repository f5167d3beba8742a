// What `status`, `upgrade --check-rollback` and `member remove` say about the claims' files.
import t from "tap";
import {
  fileRestore,
  localPath,
  volumeAnnotations,
  volumeCopies,
  volumeDirectory,
  type Node,
  type PersistentVolume,
} from "@triarch/apimachinery";
import type { VolumeBackups } from "@triarch/backups";
import type { KubeClient, ListOptions, ResourceRef } from "@triarch/client";
import { previousVersion } from "../src/lifecycle/previous-version.ts";
import { findRollbackObstacles } from "../src/lifecycle/rollback-check.ts";
import { leftClaimsNote } from "../src/members/left-claims.ts";
import { copyProblems } from "../src/status/copy-problems.ts";
import { volumeCoverageOf, volumeLines } from "../src/status/volume-coverage.ts";
import { readVolumes } from "../src/status/volume-problems.ts";
import { claimFactsOf } from "../src/volumes/claim-facts.ts";

const [nowMs, minuteMs, location] = [Date.parse("2027-01-01T12:00:00Z"), 60_000, "s3://b/c"];
const ago = (minutes: number): number => nowMs - minutes * minuteMs;
const saved = (minutes: number, more: object = {}) => ({
  [volumeCopies.savedAnnotation]: JSON.stringify({
    location,
    atMs: 0,
    currentAtMs: ago(minutes),
    isPoint: true,
    ...more,
  }),
});
const requested = { [fileRestore.requestAnnotation]: JSON.stringify({ id: "r", source: { kind: "upload" } }) };

function volumeOf(name: string, annotations: object = {}, { node = "a", minutes = 600 } = {}): PersistentVolume {
  const own = { [volumeAnnotations.provisionedBy]: localPath.provisioner, [volumeAnnotations.selectedNode]: node };
  const creationTimestamp = new Date(ago(minutes)).toISOString();
  return {
    metadata: { name, uid: name, creationTimestamp, annotations: { ...own, ...annotations } },
    spec: { claimRef: { namespace: "shop", name }, capacity: { storage: "1Gi" }, local: { path: `/a/${name}` } },
    status: { phase: "Bound" },
  };
}

function nodeOf(name: string, reports: Readonly<Record<string, object>> | undefined, status = "True"): Node {
  const entries = Object.entries(reports ?? {}).map(([uid, report]) => [uid, { uid, ...report }]);
  const annotations = reports && { [volumeCopies.reportAnnotation]: JSON.stringify(Object.fromEntries(entries)) };
  return { metadata: { name, annotations: annotations ?? {} }, status: { conditions: [{ type: "Ready", status }] } };
}

function statusOf(volumes: PersistentVolume[], nodes: Node[], backups: VolumeBackups = { location }, isHollow = false) {
  const claims = claimFactsOf(volumes, nodes);
  const coverage = volumeCoverageOf({ claims, isComplete: true }, backups, { nowMs, isHollow });
  const problems = copyProblems(claims, backups.location, nowMs).map(({ code, message }) => `${code}: ${message}`);
  return { coverage, problems, lines: volumeLines(coverage, ", with the recovery key", nowMs) };
}

function clientOf(objects: Readonly<Record<string, readonly object[]>>): KubeClient {
  const list = async ({ resource }: ResourceRef, { limit = Infinity }: ListOptions = {}) => {
    const all = objects[resource] ?? [];
    return { items: all.slice(0, limit), metadata: all.length > limit ? { continue: "more" } : {} };
  };
  return { list } as unknown as KubeClient;
}

t.test("only a copy in the current destination is restorable, and each other claim has a reason", async (t) => {
  const nfs = { ...volumeOf("nfs"), metadata: { name: "nfs", annotations: saved(1) } };
  const { coverage, lines, problems } = statusOf(
    [
      volumeOf("db", saved(20)),
      volumeOf("plain", saved(45, { isPoint: false })),
      volumeOf("elsewhere", saved(1, { location: "/old" })),
      volumeOf("cache", { [volumeCopies.intervalAnnotation]: "never" }),
      volumeOf("fresh", {}, { minutes: 9 }),
      volumeOf("earlier", {}, { node: "old" }),
      volumeOf("off", {}, { node: "down" }),
      { ...nfs, spec: { claimRef: { namespace: "shop", name: "nfs" }, nfs: { server: "s", path: "/" } } },
    ],
    [nodeOf("a", {}), nodeOf("old", undefined), nodeOf("down", {}, "Unknown")],
  );
  t.strictSame(Object.fromEntries(coverage.unsaved.map(({ claim, reason }) => [claim, reason])), {
    "shop/cache": "optedOut",
    "shop/earlier": "nodeIncapable",
    "shop/elsewhere": "overdue",
    "shop/fresh": "new",
    "shop/nfs": "foreign",
    "shop/off": "nodeDown",
  });
  t.equal(
    lines[0],
    "the files of 2 of 8 claims are restorable from s3://b/c, with the recovery key; the oldest copy is of 45m ago",
  );
  t.match(lines.join("\n"), /no saved copy of shop\/nfs \(nfs\): .*Velero[^]*the copy of shop\/plain is no point/);
  t.match(problems, [/^volumeCopyStale: claim shop\/elsewhere on a: s3:..b.c has no copy/]);
  t.equal(problems.length, 1);
});

t.test("without a destination nothing is restorable or a problem, and an upgraded cluster is asked", async (t) => {
  const [volumes, nodes] = [[volumeOf("db", saved(900))], [nodeOf("a", { db: { kind: "plain" } })]];
  for (const reason of ["noDestination", "notAgreed", "declined"] as const) {
    const { coverage, problems } = statusOf(volumes, nodes, { reason });
    t.strictSame([coverage.restorableCount, coverage.unsaved, problems], [0, [{ claim: "shop/db", reason }], []]);
    const remedies = coverage.warnings.map(({ remedy }) => remedy).join();
    t.equal(remedies.includes("`triarch snapshot schedule --volumes`"), reason === "notAgreed");
  }
  const hollow = [nodeOf("a", undefined)];
  t.strictSame(statusOf(volumes, hollow, { reason: "notAgreed" }, true).coverage.warnings, []);
  t.strictSame(statusOf([...volumes, volumeOf("b", requested)], hollow, { location }, true).problems, []);
  t.strictSame(statusOf([], nodes).lines, []);
});

t.test("a copy or a point is stale after two intervals and ten minutes", async (t) => {
  const problemsAt = (copy: number, point: number, annotations = {}) =>
    statusOf(
      [volumeOf("db", { ...saved(copy), ...annotations })],
      [nodeOf("a", { db: { kind: "pooled", pointAtMs: 1, pointCurrentAtMs: ago(point) } })],
    ).problems.join();
  t.equal(problemsAt(130, 130), "");
  t.match(problemsAt(131, 1), /^volumeCopyStale: .* newest saved copy is of 2h11m ago, and one is due every 1h$/);
  t.match(problemsAt(1, 131), /newest point is of 2h11m ago/);
  t.match(problemsAt(21, 1, { [volumeCopies.intervalAnnotation]: "5m" }), /due every 5m/);
  t.equal(problemsAt(900, 900, { [volumeCopies.intervalAnnotation]: "never" }), "");
});

t.test("what a ready node reports is a problem, and its sizes are one warning", async (t) => {
  const codes = ["saveFailed", "captureFailed", "poolFull", "poolUnavailable", "sizeNotEnforced"];
  const report = { kind: "pooled", problems: codes.map((code) => ({ code, message: "why" })) };
  const volumes = [volumeOf("x"), volumeOf("y")];
  const { problems, coverage } = statusOf(volumes, [nodeOf("a", { x: report, y: report })]);
  t.strictSame(problems, [
    "volumePoolUnavailable: claims shop/x, shop/y on a: the pool is unavailable: why",
    "volumePoolFull: claims shop/x, shop/y on a: the pool is full: why",
    "volumeSaveFailed: claims shop/x, shop/y on a: the last save failed: why",
    "volumeCaptureFailed: claims shop/x, shop/y on a: the last capture failed: why",
  ]);
  t.strictSame(
    coverage.warnings.map(({ message }) => message),
    ["a does not enforce the size of shop/x, shop/y: why"],
  );
  t.strictSame(statusOf(volumes, [nodeOf("a", { x: report }, "Unknown")]).problems, []);
});

t.test("many claims make few lines, and a status that has not read all says so", async (t) => {
  const volumes = Array.from({ length: 2_001 }, (_, i) => volumeOf(`c${i}`, {}, { node: `n${i % 40}` }));
  const nodes = Array.from({ length: 40 }, (_, i) => nodeOf(`n${i}`, {}));
  const { lines, problems } = statusOf(volumes.slice(0, 400), nodes);
  t.match(lines, [/0 of 400 claims/, / and 395 more: not saved yet/]);
  t.strictSame([problems.length, problems.at(-1)], [11, "volumeCopyStale: the same for 300 more claims"]);
  const { listing } = await readVolumes(clientOf({ persistentvolumes: volumes }), Promise.resolve(nodes));
  const coverage = volumeCoverageOf(listing, { location }, { nowMs, isHollow: false });
  t.match(volumeLines(coverage, "", nowMs)[1], /more volumes, which were not read/);
});

t.test("a missing volume is restored from its copy, and a pending restore shows its progress", async (t) => {
  const problemOf = async (annotations: object, node: Node) => {
    const volume = volumeOf("db", annotations);
    const labelled = {
      ...volume,
      metadata: { ...volume.metadata, labels: { [volumeDirectory.missingLabel]: "directory" } },
    };
    const [problem] = (await readVolumes(clientOf({ persistentvolumes: [labelled] }), Promise.resolve([node])))
      .problems;
    return `${problem?.message}; ${problem?.remedy}`;
  };
  const restore = { id: "r", state: "working", doneBytes: 1_024, totalBytes: 4_096 };
  t.match(
    await problemOf(saved(60), nodeOf("a", {})),
    /copy of 2027-01-01T11:00.* `triarch volume restore shop\/db`.*accept-empty/,
  );
  const pending = await problemOf(requested, nodeOf("a", { db: { restore } }));
  t.match(pending, /is being restored: 1.* of 4/);
  t.notMatch(pending, "accept-empty");
  t.match(await problemOf(requested, nodeOf("a", undefined)), "accept-empty", "unless its node cannot serve it");
  const volumes = [volumeOf("db", requested)];
  t.strictSame(statusOf(volumes, [nodeOf("a", { db: { restore } })]).problems, []);
  t.strictSame(statusOf(volumes, [nodeOf("a", { db: { restore: { ...restore, message: "no space" } } })]).problems, [
    "volumeRestoreFailing: claim shop/db on a: the restore is failing: no space",
  ]);
});

t.test("the check of a roll-back names pooled volumes, pending restores and the end of the backups", async (t) => {
  const { obstacles, notes } = await findRollbackObstacles(
    clientOf({
      persistentvolumes: [volumeOf("pooled"), volumeOf("plain"), volumeOf("awaited", requested)],
      nodes: [nodeOf("a", { pooled: { kind: "pooled" }, plain: { kind: "plain" } })],
      clusters: [{ status: { backup: { volumes: { location } } } }],
    }),
    previousVersion,
  );
  t.strictSame(
    obstacles.map(({ name, fields }) => `${name}: ${fields.join()}`),
    [
      "pooled: the files of claim shop/pooled are in a pool on a",
      "awaited: a restore of claim shop/awaited is pending",
    ],
  );
  t.match(notes, [/neither mounts nor grows a pool/, /serves no restore/, /Volume backups stop.* s3:..b.c stay/]);
  t.strictSame((await findRollbackObstacles(clientOf({}), previousVersion)).notes, []);
});

t.test("the removal of a server names the saved copies of its claims", async (t) => {
  const claim = { metadata: { namespace: "shop", name: "db" }, spec: { volumeName: "db" } };
  const client = clientOf({ persistentvolumes: [volumeOf("db", saved(60))], persistentvolumeclaims: [claim] });
  t.match(await leftClaimsNote(client, "a"), /only current copy of shop\/db; .* shop\/db as of 2027-01-01T11:00/);
});

// The decisions of `triarch volume list`, `backup` and `restore`.
import { homedir } from "node:os";
import { join, resolve } from "node:path";
import t from "tap";
import {
  fileRestore,
  localPath,
  volumeAnnotations,
  volumeCopies,
  withVolumeAnnotations,
  type Node,
  type PersistentVolume,
} from "@triarch/apimachinery";
import { systemPlatform } from "@triarch/platform";
import type { VolumeCopy } from "@triarch/recovery";
import { backupOutcomeOf } from "../src/volumes/backup-volumes.ts";
import { claimFactsOf } from "../src/volumes/claim-facts.ts";
import { parseClaimName, parseClaimSelection } from "../src/volumes/claim-lookup.ts";
import { renderVolumes } from "../src/volumes/render-volumes.ts";
import { newNodeFor, requireCopy, type InPlaceFacts } from "../src/volumes/restore-choice.ts";
import { parseRestoreOptions, type VolumeRestoreOptions } from "../src/volumes/restore-options.ts";
import { interruptedRequestOf, newRequestId, withAwaitedRestore } from "../src/volumes/restore-request.ts";
import { sizeFor } from "../src/volumes/restore-to-claim.ts";

const hourMs = 3_600_000;
const failing = (code: string, remedy = /./) => ({ name: "OperationError", failure: { code }, remedy });

function volume(name: string, annotations: Record<string, string> = {}): PersistentVolume {
  const ours = { [volumeAnnotations.provisionedBy]: localPath.provisioner, [volumeAnnotations.selectedNode]: "w1" };
  return {
    metadata: { name, uid: name, annotations: { ...ours, ...annotations } },
    spec: { claimRef: { namespace: "shop", name }, capacity: { storage: "1Gi" } },
    status: { phase: "Bound" },
  };
}

function node(name: string, { report = {}, ready = "True", directories = "all" } = {}): Node {
  const annotations = {
    [volumeCopies.reportAnnotation]: JSON.stringify(report),
    [localPath.restoredAnnotation]: directories,
  };
  return { metadata: { name, annotations }, status: { conditions: [{ type: "Ready", status: ready }] } };
}

const saved = (atMs: number, sizeBytes = 1): VolumeCopy => ({
  kind: "saved",
  volume: "a",
  repository: "shop/a/a",
  snapshot: "",
  isPoint: true,
  atMs,
  sizeBytes,
});

t.test("the list has each claim's ages, and says what lacks a backup", async (t) => {
  const nfs = {
    ...volume("d"),
    metadata: { name: "d" },
    spec: { ...volume("d").spec, nfs: { server: "s", path: "/" } },
  };
  const record = JSON.stringify({ atMs: hourMs, currentAtMs: hourMs });
  const volumes = [
    nfs,
    volume("a", { [volumeCopies.savedAnnotation]: record }),
    volume("b", { [volumeCopies.intervalAnnotation]: "never" }),
    volume("c"),
    { ...volume("released"), status: { phase: "Released" } },
  ];
  const report = {
    a: { uid: "a", kind: "pooled", usedBytes: 2 ** 20, pointAtMs: 2 * hourMs },
    b: { uid: "b", kind: "plain", problems: [{ code: "saveFailed", message: "no\u001b[2J bucket" }] },
  };
  const claims = claimFactsOf(volumes, [node("w1", { report, directories: "all,c=missing" })]);
  const lines = renderVolumes({ claims }, 3 * hourMs)
    .split("\n")
    .slice(1);
  t.equal(lines.length, 4);
  t.match(lines, [
    /^shop.a +w1 +1.0 MiB +1.0 GiB +1h ago +2h ago$/,
    /opted out of backups; a plain directory: no point; not saved: no \[2J bucket$/,
    /its directory is missing; run `triarch volume restore shop.c --latest`/,
    /\(nfs\): use Velero/,
  ]);
});

t.test("claims, paths and times as people type them", async (t) => {
  for (const typed of ["shop/a.b", " shop/a.b\r", "shop/a.b/", "pvc/shop/a.b"])
    t.equal(parseClaimName(typed).key, "shop/a.b");
  t.equal(parseClaimName("pvc/a").key, "pvc/a", "a namespace may have that name");
  for (const typed of ["a", "", "/a", "Shop/a", "shop/a/file", "shop/..", "shop/a?b", "shop a"])
    t.throws(() => parseClaimName(typed), failing("usage"), typed);
  t.same(parseClaimSelection("shop/"), { namespace: "shop" });
  const parse = (options: VolumeRestoreOptions) =>
    parseRestoreOptions(systemPlatform, "shop/a", options, () => undefined);
  t.same(
    ["/a/b", "./a//b/", "/", " a"].map((path) => parse({ path }).path),
    ["a/b", "a/b", undefined, " a"],
  );
  for (const options of [
    { path: "" },
    { toDir: "" },
    { toClaim: " " },
    { toTime: "" },
    { path: "a/../b" },
    { toTime: "1/2/2020" },
  ])
    t.throws(() => parse(options), failing("usage"), JSON.stringify(options));
  t.same(
    ["b", "test/b"].map((toClaim) => parse({ toClaim }).toClaim?.key),
    ["shop/b", "test/b"],
  );
  t.throws(() => parse({ toClaim: "Rescue" }), failing("usage", /lowercase/));
  t.throws(() => parseClaimName("shop/a/file"), failing("usage", /--path/));
  t.same(
    [parse({ toDir: "~/a b/" }).toDir, parse({ fromDir: "~" }).fromDir, parse({ toDir: "./~" }).toDir],
    [join(homedir(), "a b"), homedir(), resolve("~")],
  );
  t.equal(parse({ toTime: "2020-01-02 04:00 CET" }).asOfMs, Date.UTC(2020, 0, 2, 3));
  t.equal(parse({ toTime: "1h ago" }).digest, parse({ toTime: "1h ago" }).digest);
  t.not(parse({ path: "a" }).digest, parse({ path: "b" }).digest);
});

t.test("the copy is never later than the time", async (t) => {
  const copies: VolumeCopy[] = [{ kind: "point", volume: "a", atMs: 30 }, saved(20)];
  const choose = (asOfMs: number | undefined, usesPoints = true, unknown = {}) =>
    requireCopy("shop/a", { copies, location: "", replaced: undefined, unknown }, { asOfMs, usesPoints }).atMs;
  t.same([choose(undefined), choose(29), choose(undefined, false)], [30, 20, 20]);
  t.throws(() => choose(19), failing("notFound", /the oldest is the saved copy of 1970/));
  t.throws(() => choose(19, true, { saved: "the bucket is down" }), failing("unavailable"));
});

t.test("a volume moves only if its files are known to be missing", async (t) => {
  const target = (own: Node | undefined, facts: Partial<InPlaceFacts> = {}) =>
    newNodeFor({
      volume: volume("a"),
      nodes: [node("w2"), ...(own ? [own] : [])],
      wanted: undefined,
      source: "copy",
      path: undefined,
      ...facts,
    })?.metadata?.name;
  const lacking = node("w1", { directories: "all,a=missing" });
  t.same([target(node("w1")), target(lacking), target(undefined)], [undefined, undefined, undefined]);
  t.same([target(lacking, { wanted: "w2" }), target(undefined, { source: "upload" })], ["w2", "w2"]);
  t.throws(() => target(node("w1"), { wanted: "w2" }), /does not move/);
  t.throws(() => target(node("w1", { ready: "Unknown" }), { wanted: "w2" }), /may still have the files/);
  t.throws(() => target(lacking, { path: "file" }), /would start with only file/);
  t.throws(() => target(undefined, { wanted: "w9" }), /there is no node w9/);
});

t.test("a repeated command follows its request, and no other", async (t) => {
  const id = newRequestId("abc", hourMs, "00");
  const pending = withAwaitedRestore(volume("a"), { id, source: { kind: "replaced" } });
  const ended = (state: string) =>
    withVolumeAnnotations(pending, {
      [fileRestore.requestAnnotation]: undefined,
      [fileRestore.outcomeAnnotation]: JSON.stringify({ id, state }),
    });
  t.equal(interruptedRequestOf(pending, "abc", 9 * hourMs), id);
  t.equal(interruptedRequestOf(pending, "other", hourMs), undefined);
  t.equal(interruptedRequestOf(ended("done"), "abc", hourMs + 1), id, "a second one would replace what --undo needs");
  t.equal(interruptedRequestOf(ended("done"), "abc", 9 * hourMs), undefined);
  t.equal(interruptedRequestOf(ended("failed"), "abc", hourMs + 1), undefined);
});

t.test("a new claim is large enough", async (t) => {
  const [large, limited] = [saved(1, 2 ** 32), volume("a", { [volumeCopies.limitedAnnotation]: "true" })];
  t.same([sizeFor(saved(1), volume("a")), sizeFor(large, volume("a"))], ["1Gi", "5120Mi"]);
  t.same(
    [sizeFor(saved(1, 2 ** 30), limited), sizeFor(saved(1), undefined), sizeFor(large, undefined)],
    ["1Gi", "1024Mi", "5120Mi"],
  );
});

t.test("a node's result counts only with valid values", async (t) => {
  const point = { atMs: 0, pauseMs: 12.4 };
  t.match(backupOutcomeOf("c", { point, saved: "notAgreed" }), { state: "captured", message: /12 ms.*--volumes/ });
  t.match(backupOutcomeOf("c", { noPointReason: "plain", saved: { atMs: 0 } }), {
    state: "saved",
    message: "no point (plain)",
  });
  t.match(backupOutcomeOf("c", { point: { atMs: 1e99 }, saved: "constructor" }), { state: "failed" });
});

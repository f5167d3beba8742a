// `triarch volume move`, `promote` and `discard`, and what `volume list` says of standbys.
import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { Readable } from "node:stream";
import t from "tap";
import {
  fileRestoreOf,
  handoverRequestOf,
  holdingOf,
  isSizeLimited,
  localPathNode,
  type PersistentVolume,
} from "@triarch/apimachinery";
import { holderLease } from "@triarch/failover";
import { withHandoverRequest } from "@triarch/plans";
import { systemPlatform } from "@triarch/platform";
import { listVolumes } from "../src/volumes/list-volumes.ts";
import { moveVolume } from "../src/volumes/move-volume.ts";
import { promoteVolumes } from "../src/volumes/promote-volumes.ts";
import { renderVolumes } from "../src/volumes/render-volumes.ts";
import { parseRestoreOptions, type VolumeRestoreOptions } from "../src/volumes/restore-options.ts";
import { restoreVolume } from "../src/volumes/restore-volume.ts";
import { discardSetAside, findSetAside } from "../src/volumes/set-aside.ts";
import { copyOf, nodeWith, podUsing, StandbyCluster, startMs, volumeOn } from "./standby-cluster.ts";

const failing = (code: string, message: RegExp, remedy = /./) => ({ failure: { code }, message, remedy });

function clusterOf({ ready = "True", copies = [copyOf("a", 12_000), copyOf("b", 12_000)] } = {}): StandbyCluster {
  const nodes = [nodeWith("w1", [], { ready }), nodeWith("w2", copies), nodeWith("w3")];
  const cluster = new StandbyCluster([volumeOn("w1", "a"), volumeOn("w1", "b")], nodes);
  cluster.pods = [podUsing("a", "b")];
  return cluster;
}

t.test("a move names what moves along, shows the copy, and ends when all volumes have arrived", async (t) => {
  const cluster = clusterOf();
  t.match(await moveVolume("shop/b", undefined, cluster.context()), { state: "done", from: "w1", node: "w2" });
  t.match(cluster.said[0], /shop.a and shop.b from w1 to w2. They share pods.*the pod db-0 restarts/);
  t.ok(cluster.said.includes("moving to w2: copying (1.0 KiB of 2.0 KiB)"));
  t.same(cluster.volumes.map(localPathNode), ["w2", "w2"]);
  t.match(await moveVolume("shop/a", "w2", cluster.context()), { state: "unchanged" }, "it may be repeated");
  t.match(await moveVolume("shop/a", "w3", cluster.context()), { state: "done", node: "w3" });
});

t.test("a move that cannot be made fails with the cause", async (t) => {
  const move = (cluster: StandbyCluster, node?: string) => moveVolume("shop/a", node, cluster.context());
  await t.rejects(move(clusterOf(), "w9"), failing("notFound", /no node w9/));
  await t.rejects(move(clusterOf(), " "), failing("usage", /empty/));
  await t.rejects(move(clusterOf({ ready: "Unknown" })), failing("rejected", /w1 is not ready.*volume promote/));
  const idle = clusterOf();
  idle.onWait = () => undefined;
  await t.rejects(move(idle), failing("timeout", /waiting for the controller manager/));
  t.same(idle.volumes.map(handoverRequestOf), [undefined, undefined], "no move begins later, unattended");
});

t.test("Ctrl-C cancels a move, and the request of a killed command is followed", async (t) => {
  const cluster = clusterOf();
  cluster.onWait = () => {
    cluster.reconcile();
    if (holdingOf(cluster.volumes[0] ?? {})?.handover) cluster.interruption.abort(new Error("interrupted"));
  };
  await t.rejects(moveVolume("shop/a", "w3", cluster.context()), /interrupted/);
  cluster.reconcile();
  t.match(holdingOf(cluster.volumes[1] ?? {})?.outcome, { state: "failed", message: "it was cancelled" });
  t.match(cluster.said.at(-1), /is cancelled/);
  const left = clusterOf();
  left.volumes = left.volumes.with(1, withHandoverRequest(left.volumes[1] ?? {}, { id: "x", kind: "move", to: "w3" }));
  await t.rejects(moveVolume("shop/a", "w2", left.context()), failing("rejected", /busy: a move is requested/));
  t.match(await moveVolume("shop/a", "w3", left.context()), { state: "done", node: "w3" });
  t.equal(holdingOf(left.volumes[0] ?? {})?.outcome?.id, "x");
});

t.test("a promotion says what is lost before its question, and reports the claims without a standby", async (t) => {
  const cluster = clusterOf({ ready: "Unknown", copies: [copyOf("a", 12_000), copyOf("b", 40_000)] });
  cluster.volumes = [...cluster.volumes, volumeOn("w1", "c")];
  t.match(await promoteVolumes({ from: "w1" }, cluster.context()), [
    { claims: ["shop/a", "shop/b"], state: "done", node: "w2", ofMs: startMs - 40_000 },
    { claims: ["shop/c"], state: "failed", message: /no ready node has a whole standby/ },
  ]);
  t.match(cluster.said.slice(0, 4), [
    /40s ago. Later writes are lost.*not of one moment/,
    /shop.c cannot/,
    /aside/,
    "?",
  ]);
  t.same(cluster.volumes.map(localPathNode), ["w2", "w2", "w1"]);
});

t.test("nothing is promoted while a pod may run, without a loss, or without the operator's word", async (t) => {
  const cluster = clusterOf({ ready: "Unknown" });
  const before = cluster.volumes;
  const declining = { ...cluster.context(), confirm: () => Promise.reject(new Error("declined")) };
  await t.rejects(promoteVolumes({ claim: "shop/a" }, declining), /declined/);
  const pods = [{ uid: "p", namespace: "shop", name: "db-0", claims: ["shop/b"], isFenced: false }];
  cluster.leases = [holderLease({ id: "m", node: "w1", pods })];
  const held = failing("rejected", /may still run on w1/, /triarch host confirm-off w1/);
  await t.rejects(promoteVolumes({ claim: "shop/a" }, cluster.context()), held);
  t.equal(cluster.volumes, before);
  await t.rejects(promoteVolumes({ from: "w1" }, clusterOf().context()), failing("rejected", /is ready/, /move/));
  await t.rejects(promoteVolumes({ from: "w9" }, cluster.context()), failing("notFound", /w9 has no/));
  for (const options of [{}, { claim: "shop/a", from: "w1" }, { from: "" }])
    await t.rejects(promoteVolumes(options, cluster.context()), failing("usage", /./));
});

t.test("set-aside files are found by their claim or their volume, and deleted after a question", async (t) => {
  const aside = (name: string, ageMs: number) => copyOf(name, ageMs, { kind: "aside" });
  const cluster = clusterOf({ copies: [aside("a", 9_000), aside("a", 5_000), aside("gone", 1_000)] });
  const context = cluster.context(async ({ path }) => {
    cluster.said.push(path);
    return { statusCode: 200, body: Readable.from([]) };
  });
  const ages = async (owner: string, asOfMs?: number) =>
    (await findSetAside(context.client, { owner, asOfMs })).map(({ atMs }) => startMs - atMs);
  t.same(await ages("shop/a"), [5_000, 9_000]);
  t.same([await ages("shop/a", Infinity), await ages("pv-a", startMs - 6_000)], [[5_000], [9_000]]);
  await t.rejects(discardSetAside("shop/b", undefined, context), failing("notFound", /no node has set aside/));
  cluster.onWait = () => (cluster.nodes = [nodeWith("w2")]);
  await discardSetAside("pv-gone", undefined, context);
  t.match(cluster.said, [
    /No other copy/,
    "?",
    `/nodes/w2/proxy/volumes/pv-gone/discard-aside?atMs=${startMs - 1_000}`,
  ]);
  const parse = (options: VolumeRestoreOptions) =>
    parseRestoreOptions(systemPlatform, "pv-gone", { setAside: true, ...options }, () => undefined);
  t.match(parse({ toClaim: "shop/old" }), { claim: { key: "pv-gone" }, toClaim: { key: "shop/old" }, setAside: true });
  t.throws(() => parse({}), failing("usage", /does not replace/));
  t.throws(() => parse({ toClaim: "old" }), failing("usage", /not a valid name/, /NAMESPACE/));
});

t.test("set-aside files are restored from their own node, also without their volume", async (t) => {
  const folder = t.testdir({ source: { data: { rows: "later" } } });
  const cluster = clusterOf({ copies: ["a", "gone"].map((name) => copyOf(name, 0, { kind: "aside" })) });
  const context = cluster.context(async ({ path }) => {
    cluster.said.push(path);
    return {
      statusCode: 200,
      body: Readable.from([execFileSync("tar", ["-c", "-C", join(folder, "source"), "data"])]),
    };
  });
  const restore = (typed: string, options: VolumeRestoreOptions) =>
    restoreVolume(
      parseRestoreOptions(systemPlatform, typed, { setAside: true, ...options }, () => undefined),
      context,
    );
  const { directory = "" } = await restore("pv-gone", { toDir: join(folder, "out") });
  t.equal(readFileSync(join(directory, "rows"), "utf8"), "later");
  t.ok(cluster.said.includes(`/api/v1/nodes/w2/proxy/volumes/pv-gone/export-aside?atMs=${startMs}`));
  const created: PersistentVolume[] = [];
  const create = async ({ kind }: { kind: string }, volume: PersistentVolume): Promise<void> => {
    if (kind !== "PersistentVolume") return;
    created.push(volume);
    throw new Error("requested");
  };
  const get = context.client.get.bind(context.client);
  const getOrNamespace: typeof get = async (ref, key) => (ref.kind === "Namespace" ? ({} as never) : get(ref, key));
  Object.assign(context.client, { create, get: getOrNamespace });
  for (const typed of ["shop/a", "pv-gone"]) await t.rejects(restore(typed, { toClaim: "shop/later" }), /requested/);
  t.same(created.map(localPathNode), ["w2", "w2"]);
  t.match(
    created.map(fileRestoreOf),
    ["pv-a", "pv-gone"].map((volume) => ({ source: { kind: "aside", volume, atMs: startMs } })),
  );
  t.notOk(isSizeLimited(created[1] ?? {}), "their size is not known");
});

t.test("the list has each standby and its lag, or why there is none", async (t) => {
  const from = { node: "w1", path: "", affinity: undefined, hostFolder: undefined };
  const volumes = [
    volumeOn("w1", "a"),
    volumeOn("w1", "b"),
    volumeOn("w1", "c", {
      standby: undefined,
      obstacle: { code: "noNode", message: "no other node can run its pods" },
    }),
    volumeOn("w1", "d", { handover: { id: "x", kind: "move", phase: "copying", from, to: "w2", volumes: [] } }),
    volumeOn("w1", "e", { lagMs: undefined, standby: undefined, isOptedOut: true }),
    volumeOn("w1", "f"),
    volumeOn("lost", "g"),
  ];
  const report = Object.fromEntries([..."abcdef"].map((uid) => [`pv-${uid}`, { uid, kind: "pooled" }]));
  const copies = [
    copyOf("a", 12_000),
    copyOf("b", 300_000, { problem: "the disk is full" }),
    copyOf("f", 0, { lineage: "earlier" }),
    copyOf("g", 0),
    copyOf("gone", 0, { kind: "aside" }),
  ];
  const { client } = new StandbyCluster(volumes, [nodeWith("w1", [], { report }), nodeWith("w2", copies)]).context();
  const text = renderVolumes(await listVolumes(client, undefined), startMs);
  t.match(text.split("\n"), [
    /SAVED +STANDBY +NOTE/,
    /^shop.a .* w2, 12s behind$/,
    /w2, 5m behind +its standby on w2 cannot keep up: the disk is full$/,
    /it has no standby, because no other node can run its pods$/,
    /moving to w2: copying$/,
    /opted out of a standby$/,
    /the first copy to w2 is not whole yet$/,
    /`triarch volume promote shop.g` starts it from its standby on w2/,
  ]);
  t.match(text, /pv-gone +w2 +2027-01-01T00:00:00.000Z\n.*volume restore pv-gone --set-aside/);
});

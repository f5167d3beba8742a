// What `status`, the removal of a server and the check of a roll-back say about standbys.
import t from "tap";
import type { Node, PersistentVolume } from "@triarch/apimachinery";
import { nodesByName } from "@triarch/plans";
import { volumeNotes, volumeUses } from "../src/lifecycle/rollback-volumes.ts";
import { needsEvacuation } from "../src/members/evacuation.ts";
import { leftClaimsNote } from "../src/members/left-claims.ts";
import { standbyHints, standbyProblems } from "../src/status/standby-problems.ts";
import { volumeCoverageOf, volumeLines } from "../src/status/volume-coverage.ts";
import { readVolumes } from "../src/status/volume-problems.ts";
import { copyOf, nodeWith, StandbyCluster, startMs, volumeOn } from "./standby-cluster.ts";

const clientOf = (volumes: PersistentVolume[], nodes: Node[]) => new StandbyCluster(volumes, nodes).context().client;

async function statusOf(volumes: PersistentVolume[], nodes: Node[]) {
  const { listing } = await readVolumes(clientOf(volumes, nodes), Promise.resolve(nodes));
  const coverage = volumeCoverageOf(listing, undefined, { nowMs: startMs, isHollow: false });
  return {
    listing,
    lines: volumeLines(coverage, "", startMs),
    problems: standbyProblems(listing, startMs).map(({ code, message, remedy }) => `${code}: ${message}; ${remedy}`),
  };
}

t.test("a standby is a problem when it fails, is twice its lag behind, or cannot be placed", async (t) => {
  const without = (name: string, code: "noNode" | "onlyNode" | "plain") =>
    volumeOn("w1", name, { standby: undefined, obstacle: { code, message: code } });
  const volumes = [
    ...["fine", "late", "failing", "stuck", "restored"].map((name) => volumeOn("w1", name)),
    volumeOn("w1", "new", { chosenAtMs: startMs - 60_000 }),
    without("pinned", "noNode"),
    without("alone", "onlyNode"),
    without("plain", "plain"),
  ];
  const copies = [
    copyOf("fine", 119_000),
    copyOf("late", 121_000),
    copyOf("failing", 9_000, { problem: "the disk is full" }),
    copyOf("restored", 9_000, { lineage: "earlier" }),
  ];
  const { problems, lines, listing } = await statusOf(volumes, [nodeWith("w1"), nodeWith("w2", copies)]);
  for (const name of ["w1", "w2"])
    t.equal(
      standbyProblems(listing, startMs, { absent: [], full: [name] })[0]?.subject,
      `machine/${name}`,
      "a full disk",
    );
  t.equal(problems.length, 4);
  t.match(problems, [
    /^volumeStandbyBehind: claim shop.failing on w1: .*the disk is full; it is 9s behind/,
    /^volumeStandbyBehind: claim shop.late on w1: its standby on w2 is 2m1s behind/,
    /^volumeStandbyMissing: claim shop.pinned .*because noNode; .*pvc pinned triarch.dev.standby=never/,
    /^volumeStandbyMissing: claim shop.stuck .*not whole yet/,
  ]);
  t.ok(lines.includes("3 of 9 claims have a standby; the oldest is 2m1s behind"), lines.join("\n"));
});

t.test("a lost machine's claims get the command that promotes them, and set-aside files theirs", async (t) => {
  const volumes = [volumeOn("w1", "a"), volumeOn("w1", "b"), volumeOn("w1", "c")];
  const standby = nodeWith("w2", [copyOf("a", 900_000), copyOf("b", 900_000), copyOf("gone", 0, { kind: "aside" })]);
  for (const nodes of [[standby], [standby, nodeWith("w1", [], { ready: "Unknown" })]]) {
    const { problems } = await statusOf(volumes, nodes);
    t.equal(problems.length, 2);
    t.match(problems, [
      /^volumePromotable: claims shop.a, shop.b can start without w1.*`triarch volume promote --from w1`$/,
      /^volumeSetAside: w2 has set aside files of pv-gone .*`triarch volume discard pv-gone`$/,
    ]);
  }
  t.match(
    await leftClaimsNote(clientOf(volumes, [standby]), "w1"),
    /only current copy.*promote --from w1` starts shop.a, shop.b from/,
  );
});

t.test("an upgraded cluster with two nodes gets a hint until the operator chooses", async (t) => {
  const off = volumeOn("w1", "a", { lagMs: undefined, standby: undefined });
  const hints = async (volume: PersistentVolume, nodes: Node[], setting?: string) =>
    standbyHints((await statusOf([volume], nodes)).listing, setting, startMs);
  const two = [nodeWith("w1"), nodeWith("w2")];
  t.match(await hints(off, two), [/config set volume-standby 60s/]);
  t.same((await statusOf([off], two)).problems, []);
  t.same(
    [await hints(off, two, "0"), await hints(off, two.slice(0, 1)), await hints(volumeOn("w1", "a"), two)],
    [[], [], []],
  );
});

t.test("only a running server whose volumes have standbys is drained before its removal", async (t) => {
  const needs = (volume: PersistentVolume, ...nodes: Node[]) => needsEvacuation(clientOf([volume], nodes), "w1");
  const [volume, own, other] = [volumeOn("w1", "a"), nodeWith("w1"), nodeWith("w2")];
  t.ok(await needs(volume, own, other));
  t.notOk(await needs(volume, own));
  t.notOk(await needs(volume, nodeWith("w1", [], { ready: "Unknown" }), other));
  t.notOk(await needs(volumeOn("w1", "a", { lagMs: undefined }), own, other));
});

t.test("a roll-back waits for a handover, and leaves standbys on the disks", async (t) => {
  const from = { node: "w1", path: "", affinity: undefined, hostFolder: undefined };
  const handover = { id: "x", kind: "move", phase: "stopping", from, to: "w2", volumes: [] } as const;
  const nodes = nodesByName([nodeWith("w2", [copyOf("a", 0)])]);
  const uses = volumeUses(volumeOn("w1", "a", { handover }), nodes);
  t.same([uses, volumeUses(volumeOn("w1", "a"), nodes)], [["a move of claim shop/a is in flight"], []]);
  t.match(volumeNotes(uses, undefined, "0.6.0", [...nodes.values()]), [/finishes no move/, /stay on the disks of w2/]);
});

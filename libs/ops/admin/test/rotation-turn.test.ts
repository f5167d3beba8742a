import t from "tap";
import type { RotationProgress } from "@triarch/plans";
import type { ClusterObject } from "@triarch/cluster-api";
import { droppedRotation, followedRotation, unfinishedRotation } from "../src/cluster/rotation-turn.ts";

const state = (id: string, phase: RotationProgress["phase"]): RotationProgress => ({ id, keys: ["secrets"], phase });
const cluster = (id: string | undefined, rotation: RotationProgress) =>
  ({
    spec: { operations: { rotation: id && { id, keys: ["secrets"] } } },
    status: { operations: { progress: { rotation } } },
  }) as unknown as ClusterObject;

t.test("a request has the turn before the leader has seen it", async (t) => {
  t.equal(unfinishedRotation(cluster("b", state("a", "complete")))?.id, "b");
  t.equal(unfinishedRotation(cluster(undefined, state("a", "issue")))?.id, "a");
  t.equal(unfinishedRotation(cluster("a", state("a", "complete"))), undefined);
  t.equal(unfinishedRotation(cluster("a", state("a", "rejected"))), undefined);
});

t.test("a held rotation is dropped unless its own request holds it", async (t) => {
  const held = { ...state("a", "issue"), isPaused: true };
  t.equal(droppedRotation(cluster(undefined, held)), held);
  t.equal(droppedRotation(cluster("b", held)), held);
  t.equal(droppedRotation(cluster("a", held)), undefined);
  t.equal(droppedRotation(cluster(undefined, state("a", "complete"))), undefined);
});

t.test("a rotation that the next one follows at once is complete, and one that was cut short is not", async (t) => {
  const seen = state("a", "retire");
  t.match(followedRotation(cluster("b", state("a", "complete")), "a", seen), state("a", "complete"));
  t.equal(followedRotation(cluster("b", state("b", "pending")), "a", seen), undefined);
  t.match(followedRotation(cluster("b", state("b", "trust")), "a", seen), state("a", "complete"));
  t.equal(followedRotation(cluster("b", state("b", "trust")), "a", state("a", "pending")), "replaced");
  t.equal(followedRotation(cluster(undefined, seen), "a", seen), "replaced");
});

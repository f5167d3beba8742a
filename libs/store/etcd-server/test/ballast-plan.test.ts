import t from "tap";
import {
  ballastPieces,
  pieceBytesOf,
  planBallast,
  usableBytes,
  type BallastState,
} from "../src/server/ballast-plan.ts";

const full: BallastState = {
  freeBytes: 0,
  diskBytes: 10_000,
  pieceBytes: 10,
  heldPieces: ballastPieces,
  unchangedMs: 0,
  isStarting: false,
};

t.test("a writer that takes every piece gets them ever more slowly, and never those for a start", async (t) => {
  const releasedAt: number[] = [];
  for (let second = 0; second < 3_600; second++) {
    const unchangedMs = 1_000 * (second - (releasedAt.at(-1) ?? 0));
    if (planBallast({ ...full, heldPieces: ballastPieces - releasedAt.length, unchangedMs }) === "release")
      releasedAt.push(second);
  }
  t.strictSame(releasedAt, [0, 4, 12, 28, 60, 120]);
  const starting = { ...full, unchangedMs: 60_000, isStarting: true };
  t.strictSame(
    [2, 1, 0].map((heldPieces) => planBallast({ ...starting, heldPieces })),
    ["release", "release", "keep"],
  );
});

t.test("pieces are taken only from a disk with room, and not before the start", async (t) => {
  const planAt = (freeBytes: number, more = {}) => planBallast({ ...full, heldPieces: 3, freeBytes, ...more });
  t.strictSame([planAt(169), planAt(170), planAt(170, { isStarting: true })], ["keep", "take", "keep"]);
  t.equal(planAt(9_000, { heldPieces: ballastPieces }), "keep");
  t.strictSame([pieceBytesOf(800, full), pieceBytesOf(800, { ...full, diskBytes: 640 })], [100, 10]);
});

t.test("the ballast counts as free space only while the member can write", async (t) => {
  t.strictSame(
    [4, 5].map((freeBytes) => usableBytes({ ...full, freeBytes })),
    [4, 85],
  );
});

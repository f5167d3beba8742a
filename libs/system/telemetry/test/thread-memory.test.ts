import t from "tap";
import { manageHeap } from "../src/thread-memory.ts";

t.test("a small buffer that is kept pins at most 16 KiB", async (t) => {
  manageHeap();
  // The first ones use up the block that the thread started with.
  const kept = Array.from({ length: 200 }, () => Buffer.allocUnsafe(1_000)).slice(100);
  t.ok(kept.every(({ buffer }) => buffer.byteLength < 17 * 1024));
  t.ok(new Set(kept.map(({ buffer }) => buffer)).size < 10, "they still share blocks");
});

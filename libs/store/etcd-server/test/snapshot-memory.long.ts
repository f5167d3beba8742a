import t from "tap";
import { checkSnapshotMemory } from "./snapshot-memory.ts";

t.setTimeout(300_000); // writes to a shared disk

/** Resident memory has unused space after the writes, so only a large store tests the limit on its growth. */
const storeMib = 200;

t.test("a snapshot of 200 MiB streams in bounded memory while writes continue", (t) =>
  checkSnapshotMemory(t, storeMib),
);

import t from "tap";
import { checkSnapshotMemory } from "./snapshot-memory.ts";

t.setTimeout(120_000); // writes to a shared disk

/** More than twice the limit on live memory, so a snapshot that is built in memory exceeds it. */
const storeMib = 80;

t.test("a snapshot of 80 MiB streams in bounded memory while writes continue", (t) => checkSnapshotMemory(t, storeMib));

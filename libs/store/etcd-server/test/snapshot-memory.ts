import { open } from "node:fs/promises";
import { join } from "node:path";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import type { Test } from "tap";
import { utf8 } from "@triarch/base";
import { silentLogger } from "@triarch/telemetry";
import { LoneRaft } from "./lone-raft.ts";
import { startStore } from "./start-store.ts";

const mib = 1024 * 1024;
/** Allows for LevelDB's block cache and write buffers, chunks in flight, and uncollected garbage. */
const growthMaxBytes = 64 * mib;
/** The limit for live memory, which is the chunks in flight. It is sampled at intervals through the file. */
const heldMaxBytes = 32 * mib;
const sampleEveryBytes = 20 * mib;

setFlagsFromString("--expose-gc");
const collect = runInNewContext("gc") as () => void;

function heldBytes(): number {
  collect();
  const { heapUsed, external } = process.memoryUsage();
  return heapUsed + external;
}

/** @param storeMib a multiple of 20 */
export async function checkSnapshotMemory(t: Test, storeMib: number): Promise<void> {
  const store = await startStore({
    name: "m1",
    dataDir: t.testdir({}),
    clusterToken: "one",
    logger: silentLogger,
    initialMembers: [{ name: "m1", peerUrls: ["http://127.0.0.1:0"] }],
    listenPeer: { host: "127.0.0.1", port: 0 },
    startRaft: (raft) => LoneRaft.start(raft),
    onFatal: (error) => t.fail("fatal", { error }),
  });
  const { server } = store;
  const value = Buffer.alloc(mib);
  for (let i = 0; i < storeMib; i++) {
    value.writeUInt32LE(i);
    await server.put({ key: utf8(`/k/${i}`), value: Buffer.from(value) });
    // Wait for the disk periodically, or the store would reject writes. After the last wait, no rows are held in
    // memory.
    if (i % 20 === 19) await server.hash();
  }
  const heldBeforeBytes = heldBytes();
  let mostHeldBytes = heldBeforeBytes;
  const beforeBytes = process.memoryUsage().rss;
  let mostBytes = beforeBytes;
  let acknowledged = 0;
  let saving = true;
  const writing = (async () => {
    while (saving) {
      await server.put({ key: utf8("/while/saving"), value: utf8(`${acknowledged}`) });
      acknowledged += 1;
      await new Promise((resolve) => setTimeout(resolve, 5));
    }
  })();
  const file = await server.snapshot();
  const out = await open(join(t.testdirName, "snapshot.db"), "w");
  let writtenBytes = 0;
  for await (const chunk of file.chunks) {
    await out.write(chunk);
    const samples = Math.floor(writtenBytes / sampleEveryBytes);
    writtenBytes += chunk.length;
    if (Math.floor(writtenBytes / sampleEveryBytes) > samples) mostHeldBytes = Math.max(mostHeldBytes, heldBytes());
    mostBytes = Math.max(mostBytes, process.memoryUsage().rss);
  }
  await out.close();
  saving = false;
  await writing;
  t.equal(writtenBytes, file.sizeBytes);
  t.ok(writtenBytes > storeMib * mib, `${Math.round(writtenBytes / mib)} MiB`);
  t.ok(acknowledged > 3, `${acknowledged} writes were acknowledged meanwhile`);
  const held = mostHeldBytes - heldBeforeBytes;
  t.ok(held < heldMaxBytes, `${Math.round(held / mib)} MiB were held`);
  const growth = mostBytes - beforeBytes;
  t.ok(growth < growthMaxBytes, `memory grew by ${Math.round(growth / mib)} MiB`);
  await store.close();
}

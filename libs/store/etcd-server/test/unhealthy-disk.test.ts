import { execFileSync } from "node:child_process";
import { mkdtempSync, rmSync, statfsSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import t, { type Test } from "tap";
import { utf8 } from "@triarch/base";
import { systemPlatform as platform } from "@triarch/platform";
import { startRaftNode } from "@triarch/raft-node";
import { FakeClock, waitFor } from "@triarch/test-support";
import { nodeWalDisk } from "@triarch/wal";
import type { EtcdServer } from "../src/index.ts";
import { DiskHealth, headroomBytesMax } from "../src/server/disk-health.ts";
import { LocalCluster } from "./local-cluster.ts";

const skip = process.getuid?.() === 0 ? false : "mounting a tmpfs needs root";
const key = utf8("a");
const errorsOf = async (server: EtcdServer) => (await server.status()).errors.join();
const outcomeOfPut = (server: EtcdServer) => server.put({ key }).then(() => "ok", String);

/** Moves m1 to a file system of 100 MiB, whose headroom is 5 MiB. */
async function moveToSmallDisk(t: Test, cluster: LocalCluster) {
  const dataDir = mkdtempSync(join(tmpdir(), "triarch-disk-"));
  execFileSync("mount", ["-t", "tmpfs", "-o", "size=100m", "tmpfs", dataDir]);
  t.teardown(async () => {
    await cluster.close();
    execFileSync("umount", ["--lazy", dataDir]);
    rmSync(dataDir, { recursive: true });
  });
  await cluster.leader();
  await cluster.stop("m1");
  execFileSync("cp", ["-a", `${cluster.dir("m1")}/.`, dataDir]);
  const filler = join(dataDir, "filler");
  const fill = (leftMiB: number) => {
    const { bavail, bsize } = statfsSync(dataDir);
    execFileSync("fallocate", ["-l", String(bavail * bsize - leftMiB * 2 ** 20), filler]);
  };
  return { dataDir, fill, free: () => rmSync(filler) };
}

t.test("full and slow are reported without flapping", async (t) => {
  const clock = new FakeClock();
  const disk = new DiskHealth(clock);
  const fullAt = (headrooms: number) => {
    disk.recordSpace({ freeBytes: headrooms * headroomBytesMax, diskBytes: 1e12 });
    return disk.isFull;
  };
  t.strictSame([1, 0.99, 1.5, 2, 1.5].map(fullAt), [false, true, true, false, false]);
  const slowAfter = (ms: number) => {
    clock.advance(ms);
    disk.recordSync(ms);
    return disk.isSlow;
  };
  t.strictSame([9_000, 1, 500, 500, 500, 500, 500, 1].map(slowAfter), [
    false,
    false,
    false,
    false,
    false,
    false,
    true,
    false,
  ]);
});

t.test("a leader with a full disk hands over, raises no alarm and recovers", { skip }, async (t) => {
  const cluster = await LocalCluster.start(t, 3);
  const { dataDir, fill, free } = await moveToSmallDisk(t, cluster);
  const { server, memberId } = await cluster.startMember("m1", { dataDir });
  await waitFor(async () => {
    await (await cluster.leader()).server.moveLeader({ targetId: memberId }).catch(() => undefined);
    return server.leaderId() === memberId;
  });
  fill(4);
  await waitFor(async () => ![0n, memberId].includes(server.leaderId()));
  t.match(await errorsOf(server), /^disk full: /);
  t.equal(await errorsOf((await cluster.leader()).server), "");
  for (const member of cluster.running) t.equal(await outcomeOfPut(member.server), "ok");
  free();
  await waitFor(async () => (await errorsOf(server)) === "");
});

t.test("a lone member waits for space at start, and keeps its headroom for deletes", { skip }, async (t) => {
  const cluster = await LocalCluster.start(t, 1);
  const { dataDir, fill, free } = await moveToSmallDisk(t, cluster);
  fill(0);
  const waiting = Promise.withResolvers<string>();
  const starting = cluster.startMember("m1", { dataDir, onWaiting: waiting.resolve });
  t.match(await waiting.promise, "disk full: 0.0 MiB left");
  free();
  const { server } = await starting;
  await server.put({ key });
  fill(4);
  await waitFor(async () => (await outcomeOfPut(server)).includes("space"));
  t.equal((await server.deleteRange({ key })).deleted, 1);
  free();
  await waitFor(async () => (await outcomeOfPut(server)) === "ok");
});

t.test("a leader with a slow disk hands over", async (t) => {
  const slow = new Set<bigint>();
  const cluster = await LocalCluster.start(t, 3, {
    startRaft: (options) => {
      const real = nodeWalDisk(join(options.dir, "wal"), { platform });
      const open: typeof real.open = async (name, mode) => {
        const file = await real.open(name, mode);
        return { ...file, fdatasync: () => delay(slow.has(options.id) ? 150 : 0).then(() => file.fdatasync()) };
      };
      return startRaftNode({ ...options, walDisk: { ...real, open } }, { platform });
    },
  });
  const { server, name } = await cluster.leader();
  slow.add(cluster.idOf(name));
  await waitFor(async () => (await outcomeOfPut(server)) === "ok" && !slow.has(server.leaderId()));
  t.match(await errorsOf(server), "disk slow");
});

// Records the small formats through the release's own writers: the kubelet's checkpoint and pulled-images.json,
// compaction.json, abandoned.json, the guard's memory, and the first bytes that a member sends to a peer.
import { once } from "node:events";
import { copyFileSync, globSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { createServer, type Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { NodeRuntime } from "@triarch/cri";
import type * as etcdServer from "@triarch/etcd-server";
import type * as failover from "@triarch/failover";
import { systemPlatform } from "@triarch/platform";
import { silentLogger as logger } from "@triarch/telemetry";
import type * as nodeDirectories from "../../apps/kubelet/src/volumes/node-directories.ts";
import type * as checkpoints from "../../apps/kubelet/src/pods/checkpoint.ts";
import type * as pulledImages from "../../apps/kubelet/src/images/pulled-images.ts";
import type * as abandoned from "../../libs/store/etcd-server/src/members/abandoned-mark.ts";
import type * as compaction from "../../libs/store/etcd-server/src/server/compaction-progress.ts";
import { peerCluster } from "./host-fixture.ts";

export const checkpoint = {
  pod: {
    metadata: { name: "web", namespace: "default", uid: "0b5f3c1e-7a52-4c0e-9d55-3f6f6d1c2a10" },
    spec: { nodeName: "a1", containers: [{ name: "web", image: "example.test/web:1" }] },
  },
  volumes: {},
  environments: { web: [["GREETING", "grüße"] as const] },
};
export const pulledImage = { image: "example.test/web:1", id: `sha256:${"1".repeat(64)}` };
export const abandonedMark = { cause: "diverged", witness: "m2" } as const;
export const guardMemory: failover.GuardMemory = {
  run: "run-1",
  released: [["a2", "commitment-7"]],
  offers: [
    {
      commitment: {
        id: "commitment-3",
        token: "token-3",
        excluded: ["a3"],
        rosterId: "roster",
        generation: 2,
        witnessesNeeded: 1,
        leaseMs: 10_000,
        stopMs: 5_000,
        kept: [],
        fenced: [checkpoint.pod.metadata.uid],
      },
      witnesses: [{ node: "a2", address: "192.0.2.22", port: 6445, run: "run-2", since: 1, isGated: true }],
    },
  ],
};
export const compactionProgress = { retentionMs: 300_000, dueInMs: 120_000, revisions: [10, 20] };

/** Imports the release's module that matches a pattern. */
export function loaderOf(checkout: string): <T>(pattern: string) => Promise<T> {
  return (pattern) => import(globSync(join(checkout, pattern))[0] ?? pattern);
}

export async function recordFiles(checkout: string, out: string): Promise<void> {
  const load = loaderOf(checkout);
  const folder = mkdtempSync(join(tmpdir(), "triarch-record-"));

  const { NodeDirectories } = await load<typeof nodeDirectories>("apps/kubelet/src/**/node-directories.ts");
  const { checkpointWriter } = await load<typeof checkpoints>("apps/kubelet/src/**/checkpoint.ts");
  const directories = new NodeDirectories(systemPlatform, folder);
  await checkpointWriter(systemPlatform, directories)(checkpoint);
  copyFileSync(directories.memory(checkpoint.pod.metadata.uid, "checkpoint.json"), join(out, "checkpoint.json"));

  const { PulledImages } = await load<typeof pulledImages>("apps/kubelet/src/**/pulled-images.ts");
  const images = new PulledImages(systemPlatform, {} as NodeRuntime, join(out, "pulled-images.json"));
  await images.pulled(pulledImage.image, pulledImage.id, undefined);

  const { formatGuardMemory } = await load<typeof failover>("libs/**/failover/src/index.ts");
  writeFileSync(join(out, "guard-memory.json"), formatGuardMemory(guardMemory));

  const { CompactionProgressFile } = await load<typeof compaction>("libs/**/etcd-server/src/**/compaction-progress.ts");
  const progress = new CompactionProgressFile(systemPlatform, join(out, "compaction.json"), logger);
  progress.save(compactionProgress);
  await progress.close();

  const { startStoreMember } = await load<typeof etcdServer>("libs/**/etcd-server/src/index.ts");
  const peer = createServer().listen(18_790, "127.0.68.2");
  const connection = once(peer, "connection") as Promise<[Socket]>;
  const listenPeer = { host: "127.0.68.1", port: 18_790 };
  const dataDir = join(folder, "m1");
  const store = await startStoreMember(systemPlatform, {
    ...peerCluster,
    name: "m1",
    dataDir,
    listenPeer,
    logger,
    onFatal: console.error,
  });
  const [socket] = await connection;
  const [hello] = (await once(socket, "data")) as [Buffer];
  writeFileSync(join(out, "peer-hello.bin"), hello);
  socket.destroy();
  peer.close();
  await store.close();

  const { writeAbandonedMark } = await load<typeof abandoned>("libs/**/etcd-server/src/**/abandoned-mark.ts");
  await writeAbandonedMark(systemPlatform, dataDir, abandonedMark);
  copyFileSync(join(dataDir, "member/abandoned.json"), join(out, "abandoned.json"));
  rmSync(folder, { recursive: true });
}

/**
 * Verifies that a snapshot file can be restored, by restoring it into a scratch directory and hashing the result. It
 * runs on a worker thread (`verifyInWorker`), because it reads everything twice and builds a full key index.
 */
import { Lessor } from "@triarch/lease";
import { decodeRevisionKey, openMvccStore } from "@triarch/mvcc";
import type { Platform } from "@triarch/platform";
import { metaKeys, openLevelStore } from "@triarch/store-level";
import { indexFilePath, readIndexFile } from "../saved-index/index-file.ts";
import { memberDataDir } from "../server/data-dir.ts";
import { pause } from "../server/pause.ts";
import { restoreMember } from "./restore.ts";

export interface VerifyRequest {
  readonly file: string;
  /** Emptied before use and removed afterwards. */
  readonly scratchDir: string;
  /** The hash is taken at this revision, as if compacted to `compactRevision` (-1 for no compaction). */
  readonly revision: number;
  readonly compactRevision: number;
}

export interface VerifyResult {
  readonly hash: number;
  /** The revision of the snapshot file. */
  readonly revision: number;
  readonly rows: number;
}

/** @throws any error that would make a restore of the file fail */
export async function verifySnapshot(platform: Platform, request: VerifyRequest): Promise<VerifyResult> {
  const { file, scratchDir } = request;
  await platform.files.rm(scratchDir, { recursive: true, force: true });
  try {
    const restored = await restoreMember(platform, {
      file,
      dataDir: scratchDir,
      members: [{ name: "scratch", peerUrls: ["http://127.0.0.1:0"] }],
      clusterToken: "scratch",
      bumpRevision: 0,
    });
    const hash = await hashRestored(platform, request);
    return { hash, revision: restored.snapshotRevision, rows: restored.rows };
  } finally {
    await platform.files.rm(scratchDir, { recursive: true, force: true });
  }
}

async function hashRestored(
  platform: Platform,
  { scratchDir, revision, compactRevision }: VerifyRequest,
): Promise<number> {
  const level = await openLevelStore({ directory: memberDataDir(scratchDir).database }, { platform });
  try {
    const scheduled = level.getSync("meta", metaKeys.scheduledCompactRevision);
    const finished = level.getSync("meta", metaKeys.finishedCompactRevision);
    const saved = await readIndexFile(platform, indexFilePath(level.directory));
    const store = await openMvccStore({
      savedIndex: saved && { revision: saved.summary.revision, chunks: saved.chunks },
      backend: level.keyRows,
      leases: new Lessor({ clock: platform.clock }),
      pause,
      scheduledCompactRevision: scheduled === undefined ? undefined : decodeRevisionKey(scheduled)?.main,
      finishedCompactRevision: finished === undefined ? undefined : decodeRevisionKey(finished)?.main,
    });
    if (compactRevision > store.compactRevision) store.compact(compactRevision);
    return (await store.hashKv(revision)).hash;
  } finally {
    await level.close();
  }
}

/** @throws Error with the worker's error message, or when aborted */
export async function verifyInWorker(
  platform: Platform,
  request: VerifyRequest,
  signal: AbortSignal,
): Promise<VerifyResult> {
  signal.throwIfAborted();
  const module = import.meta.url.endsWith(".ts") ? "./verify-worker.ts" : "./verify-worker.js";
  const worker = platform.threads.start(new URL(module, import.meta.url), {
    workerData: request,
    name: "verify-snapshot",
  });
  const abort = (): void => void worker.terminate();
  signal.addEventListener("abort", abort, { once: true });
  try {
    return await new Promise<VerifyResult>((resolve, reject) => {
      worker.once("message", (message: VerifyResult | { readonly error: string }) => {
        if ("error" in message) reject(new Error(message.error));
        else resolve(message);
      });
      worker.once("error", reject);
      worker.once("exit", () => reject(new Error(signal.aborted ? "cancelled" : "the verification thread exited")));
    });
  } finally {
    signal.removeEventListener("abort", abort);
    await worker.terminate();
    await platform.files.rm(request.scratchDir, { recursive: true, force: true });
  }
}

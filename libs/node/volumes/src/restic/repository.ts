// A volume's repository, as a node or an administrator reaches it through the API servers.
import {
  backupRoutes,
  snapshotRoot,
  type AccessRequest,
  type CopyCommit,
  type RepositoryAccess,
  type SavedCopy,
} from "@triarch/apimachinery";
import { messageOf, utf8Text } from "@triarch/base";
import type { BalancedKubeClient } from "@triarch/client";
import type { Platform } from "@triarch/platform";
import { runProgram, script } from "../programs/program.ts";
import { hasVolumeFailure, VolumeError } from "../programs/volume-error.ts";
import { digHoles } from "./holes.ts";
import { failureText, startResticRelay } from "./relay.ts";
import { findRestic, runRestic, type ResticRun } from "./restic.ts";

export type RepositoryClient = Pick<BalancedKubeClient, "raw" | "transfer">;
export type ByteProgress = (doneBytes: number, totalBytes: number) => void;

export interface SaveRequest {
  /** The root of a point, or of a plain directory. */
  readonly folder: string;
  readonly atMs: number;
  readonly isPoint: boolean;
  /** A private folder for restic's cache and its temporary files. */
  readonly scratch: string;
  readonly onProgress?: ByteProgress | undefined;
}

export interface FetchRequest {
  readonly copy: SavedCopy;
  /** Absent: the whole volume. */
  readonly path?: string | undefined;
  /** An empty folder that nothing else writes to. The files appear in its subfolder `data`. */
  readonly target: string;
  /** False on an operator's machine, which may lack root and bubblewrap. */
  readonly isConfined: boolean;
  readonly onProgress?: ByteProgress | undefined;
}

/** Neither restic nor the servers have made progress for this long. */
const stallMsMax = 300_000;
/** Some files could not be read, for example because a pod deleted them meanwhile. */
const incompleteExitCode = 3;
const progressIntervalMs = 1_000;
const cacheName = "restic-cache";

export class Repository {
  readonly #platform: Platform;
  readonly #client: RepositoryClient;
  readonly #name: string;
  readonly #signal: AbortSignal;

  /** @param name `NAMESPACE/CLAIM/VOLUME`. Every method throws VolumeError, or the signal's reason. */
  constructor(platform: Platform, client: RepositoryClient, name: string, signal: AbortSignal) {
    this.#platform = platform;
    this.#client = client;
    this.#name = name;
    this.#signal = signal;
  }

  async access(purpose: AccessRequest["purpose"]): Promise<RepositoryAccess> {
    return JSON.parse(await this.#post(backupRoutes.access(this.#name), { purpose })) as RepositoryAccess;
  }

  async commit(commit: CopyCommit): Promise<void> {
    await this.#post(backupRoutes.copies(this.#name), commit);
  }

  /** The copy counts only after `commit`. */
  async save(password: string, { folder, atMs, isPoint, scratch, onProgress }: SaveRequest): Promise<SavedCopy> {
    const time = new Date(atMs).toISOString().slice(0, 19).replace("T", " ");
    // A point links the unchanged files of the one before, which changes their ctime. A changed file has a new inode.
    const flags = ["--json", "--host", "triarch", "--time", time, ...(isPoint ? ["--ignore-ctime"] : [])];
    let summary: Readonly<Record<string, unknown>> | undefined;
    await this.#run({
      password,
      args: ["backup", ...flags, "--one-file-system", "--cache-dir", "/tmp/cache", snapshotRoot],
      purpose: "save the volume",
      confinement: { readOnly: { [snapshotRoot]: folder }, writable: { "/tmp": scratch } },
      isBackground: true,
      codes: isPoint ? [0] : [0, incompleteExitCode],
      onMessage: (message) => {
        if (message["message_type"] === "summary") summary = message;
        else onProgress?.(Number(message["bytes_done"] ?? 0), Number(message["total_bytes"] ?? 0));
      },
    });
    const snapshot = await this.#fullId(summary?.["snapshot_id"]);
    return { snapshot, atMs, isPoint, sizeBytes: Number(summary?.["total_bytes_processed"] ?? 0) };
  }

  /** A `path` that the copy lacks is not an error here: it is then missing below the target. */
  async fetch(password: string, { copy, path, target, isConfined, onProgress }: FetchRequest): Promise<void> {
    const { restoresHoles } = await findRestic(this.#platform, this.#signal);
    const confinement = isConfined ? { writable: { "/target": target } } : undefined;
    const seenAs = isConfined ? "/target" : target;
    const include = path === undefined ? [] : ["--include", `${snapshotRoot}/${path}`.replaceAll(/[\\*?[]/g, "\\$&")];
    // A lock would be a write, and a test copy may not write to its original's backups.
    const flags = ["--json", "--no-lock", ...(restoresHoles ? ["--sparse"] : []), ...include];
    // Without a cache, restic requests each folder of the copy by itself, and twice.
    const cache = ["--cache-dir", `${seenAs}/${cacheName}`];
    let downloadedBytes = 0;
    // restic 0.14 reports no progress of its own. Each report may be a write to the API.
    using _progress = this.#platform.timers.every(progressIntervalMs, () => {
      if (!restoresHoles) onProgress?.(downloadedBytes, copy.sizeBytes);
    });
    await this.#run(
      {
        password,
        args: ["restore", copy.snapshot, ...flags, ...cache, "--target", seenAs],
        purpose: "restore the files",
        confinement,
        onMessage: (message) =>
          onProgress?.(Number(message["bytes_restored"] ?? 0), Number(message["total_bytes"] ?? 0)),
      },
      (bytes) => (downloadedBytes += bytes),
    );
    const removal = script('rm -rf -- "$1"', `${target}/${cacheName}`);
    await runProgram(this.#platform, removal, { signal: this.#signal, purpose: "remove restic's cache" });
    if (isConfined) await digHoles(this.#platform, target, this.#signal);
  }

  /** Before 0.15, restic prints only the start of the id. */
  async #fullId(printed: unknown): Promise<string> {
    if (typeof printed !== "string" || !/^[0-9a-f]{8,64}$/.test(printed))
      throw new VolumeError("program", "restic has not reported a snapshot");
    if (printed.length === 64) return printed;
    const headers = { accept: "application/vnd.x.restic.rest.v2" };
    const listing = await this.#request({
      method: "GET",
      path: `${backupRoutes.restic(this.#name)}/snapshots/`,
      headers,
    });
    const found = (JSON.parse(listing) as readonly { name: string }[]).filter(({ name }) => name.startsWith(printed));
    if (found.length === 1 && found[0] !== undefined) return found[0].name;
    throw new VolumeError("unavailable", `the repository has ${found.length} snapshots with the id ${printed}`);
  }

  async #run(run: Omit<ResticRun, "url" | "signal">, onDownload?: (bytes: number) => unknown): Promise<void> {
    const ending = new AbortController();
    let lastFailure: string | undefined;
    let lastStatus = "";
    using stall = this.#platform.timers.after(stallMsMax, () => {
      const cause = lastFailure ?? `nothing has happened for ${stallMsMax / 60_000} minutes`;
      ending.abort(new VolumeError("unavailable", `cannot ${run.purpose}: ${cause}`));
    });
    using relay = await startResticRelay(this.#platform, {
      client: this.#client,
      path: backupRoutes.restic(this.#name),
      onTraffic: (bytes) => void (stall.refresh(), onDownload?.(bytes)),
      onFailure: (message, isFinal) => {
        lastFailure = message;
        if (isFinal) ending.abort(new VolumeError("rejected", `cannot ${run.purpose}: ${message}`));
      },
    });
    const onMessage: ResticRun["onMessage"] = (message) => {
      const status = ["bytes_done", "files_done", "files_restored"].map((key) => Number(message[key])).join();
      if (status !== lastStatus) stall.refresh();
      lastStatus = status;
      run.onMessage?.(message);
    };
    const signal = AbortSignal.any([this.#signal, ending.signal]);
    await runRestic(this.#platform, { ...run, url: relay.url, signal, onMessage }).catch((cause: unknown) => {
      if (lastFailure === undefined || !hasVolumeFailure(cause, "program")) throw cause;
      throw new VolumeError("unavailable", `cannot ${run.purpose}: ${lastFailure}`, { cause });
    });
  }

  #post(path: string, body: object): Promise<string> {
    return this.#request({ method: "POST", path, body });
  }

  async #request(request: Parameters<RepositoryClient["raw"]>[0]): Promise<string> {
    const { statusCode, body } = await this.#client
      .raw({ ...request, signal: this.#signal })
      .catch((cause: unknown) => {
        this.#signal.throwIfAborted();
        throw new VolumeError("unavailable", `cannot reach the backups: ${messageOf(cause)}`, { cause });
      });
    if (statusCode < 300) return utf8Text(body);
    throw new VolumeError(statusCode < 500 ? "rejected" : "unavailable", failureText(statusCode, utf8Text(body)));
  }
}

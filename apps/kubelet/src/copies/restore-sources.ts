// Fills a restore's staging folder from its source.
import { join } from "node:path";
import type { Readable } from "node:stream";
import { timeText, type FileRestore, type FileSource, type RestoreProgress } from "@triarch/apimachinery";
import { assertNever } from "@triarch/base";
import { pointFolder, Repository, VolumeError, type Replaced, type Staging } from "@triarch/volumes";
import type { CopiesContext } from "./copies-context.ts";
import type { KeptVolume } from "./kept-volume.ts";
import { Slots } from "./slots.ts";

export interface StagingJob {
  readonly request: FileRestore;
  /** For an undo. */
  readonly replaced: Replaced | undefined;
  readonly staging: Staging;
  readonly report: (progress: Omit<RestoreProgress, "id">) => void;
  readonly signal: AbortSignal;
}

type Source<Kind extends FileSource["kind"]> = Extract<FileSource, { kind: Kind }>;

export class RestoreSources {
  readonly #context: CopiesContext;
  readonly #downloads = new Slots(2);
  readonly #awaited = new Map<
    KeptVolume,
    { readonly id: string; readonly take: (archive: Readable) => Promise<void> }
  >();

  constructor(context: CopiesContext) {
    this.#context = context;
  }

  /** @returns the time that the files are of */
  async stage(kept: KeptVolume, job: StagingJob): Promise<number | undefined> {
    const { source } = job.request;
    switch (source.kind) {
      case "point":
        return this.#fromPoint(source, job);
      case "aside":
        await job.staging.copyFrom(this.#context.asideOf(source.volume, source.atMs));
        return source.atMs;
      case "backup":
        // Only administrators restore, so the volumes of one namespace need not take turns.
        return this.#downloads.run(kept.name, job.signal, () => this.#fromBackup(source, job));
      case "upload":
        return this.#fromUpload(kept, job);
      case "replaced":
        if (job.replaced === undefined)
          throw new VolumeError(
            "notFound",
            "the node keeps nothing that a restore has replaced; restore from a time instead",
          );
        await job.staging.copyFrom(job.replaced.data);
        return job.replaced.atMs;
      default:
        return assertNever(source);
    }
  }

  async upload(kept: KeptVolume, id: string, archive: Readable): Promise<void> {
    const awaited = this.#awaited.get(kept);
    if (awaited?.id !== id) throw new VolumeError("notFound", `the volume awaits no upload for the restore ${id}`);
    this.#awaited.delete(kept);
    await awaited.take(archive);
  }

  async #fromPoint({ volume, atMs }: Source<"point">, { staging }: StagingJob): Promise<number> {
    const source = this.#context.kept.get(volume);
    if (source !== undefined) await this.#context.locate(source);
    if (source?.home === undefined || !source.points.includes(atMs))
      throw new VolumeError("notFound", `the node has no point of ${timeText(atMs)}; see \`triarch volume list\``);
    using _pin = source.pin(atMs);
    await staging.copyFrom(join(pointFolder(source.home, atMs), "data"));
    // A full disk removes even a point that is being read.
    if (!source.points.includes(atMs)) throw new VolumeError("unavailable", "the point was removed while it was read");
    return atMs;
  }

  async #fromBackup({ repository: name, asOfMs = Infinity }: Source<"backup">, job: StagingJob): Promise<number> {
    const { request, staging, report, signal } = job;
    const repository = new Repository(this.#context.platform, this.#context.client, name, signal);
    const access = await repository.access("restore");
    if (access.kind === "off")
      throw new VolumeError("notFound", "the cluster's backups have no bucket or shared folder");
    const copies = access.kind === "open" ? access.copies : [];
    const [copy, oldest] = [copies.find(({ atMs }) => atMs <= asOfMs), copies.at(-1)];
    if (access.kind !== "open" || oldest === undefined)
      throw new VolumeError("notFound", "the backups have no copy of the volume");
    if (copy === undefined)
      throw new VolumeError(
        "notFound",
        `the oldest copy is of ${timeText(oldest.atMs)}; restore that with \`triarch volume restore\``,
      );
    const onProgress = (doneBytes: number, totalBytes: number): void =>
      report({ state: "working", ofMs: copy.atMs, doneBytes, totalBytes });
    onProgress(0, copy.sizeBytes);
    await repository.fetch(access.password, {
      copy,
      path: request.path,
      target: staging.folder,
      isConfined: true,
      onProgress,
    });
    return copy.atMs;
  }

  async #fromUpload(kept: KeptVolume, { request, staging, report, signal }: StagingJob): Promise<undefined> {
    const unpacked = Promise.withResolvers<void>();
    const take = (archive: Readable): Promise<void> => {
      report({ state: "working" });
      unpacked.resolve(staging.unpack(archive));
      return unpacked.promise;
    };
    const cancel = (): void => unpacked.reject(signal.reason);
    signal.throwIfAborted();
    signal.addEventListener("abort", cancel);
    this.#awaited.set(kept, { id: request.id, take });
    report({ state: "awaitingUpload" });
    try {
      await unpacked.promise;
      return undefined;
    } finally {
      signal.removeEventListener("abort", cancel);
      this.#awaited.delete(kept);
    }
  }
}

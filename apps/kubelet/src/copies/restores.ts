// Serves the requests of file-restore.ts in @triarch/apimachinery.
import { dirname } from "node:path";
import type { Readable } from "node:stream";
import {
  fileRestoreOf,
  isFinalRestoreState,
  repositoryOf,
  type FileRestore,
  type RestoreProgress,
} from "@triarch/apimachinery";
import { backoffDelayMs, messageOf } from "@triarch/base";
import { discard, hasVolumeFailure, Staging, Switcher, VolumeError, type Home, type Switch } from "@triarch/volumes";
import type { CopiesContext } from "./copies-context.ts";
import type { KeptVolume } from "./kept-volume.ts";
import { RestoreSources } from "./restore-sources.ts";
import { withdrawClaim } from "./withdrawal.ts";

const retryBounds = { firstMs: 1_000, maxMs: 60_000 };
/** For the steps that must not be cancelled halfway. A plain directory's files are copied in them. */
const switchTimeoutMs = 6 * 3_600_000;

type Outcome = Pick<RestoreProgress, "state" | "ofMs" | "message">;

export class Restores {
  readonly #context: CopiesContext;
  readonly #onRestored: (kept: KeptVolume) => void;
  readonly #sources: RestoreSources;
  readonly #running = new Map<KeptVolume, { readonly id: string; readonly abort: AbortController }>();

  constructor(context: CopiesContext, onRestored: (kept: KeptVolume) => void) {
    this.#context = context;
    this.#onRestored = onRestored;
    this.#sources = new RestoreSources(context);
  }

  isActive(kept: KeptVolume): boolean {
    return this.#running.has(kept);
  }

  /** Begins the volume's request, and ends the work on one that is gone. @param isSwitching it has the mark of a switch */
  advance(kept: KeptVolume, isSwitching: boolean): void {
    const stored = fileRestoreOf(kept.volume);
    const request = stored === "unusable" ? undefined : stored;
    const running = this.#running.get(kept);
    if (running !== undefined) return running.id === (request?.id ?? "") ? undefined : this.cancel(kept);
    if (kept.restore?.id !== request?.id) kept.restore = undefined;
    const isServed = request === undefined || (kept.restore !== undefined && isFinalRestoreState(kept.restore.state));
    if (isServed && !isSwitching) return;
    const abort = new AbortController();
    this.#running.set(kept, { id: request?.id ?? "", abort });
    void Promise.allSettled([this.#persist(kept, request, abort.signal)]).then(() => {
      this.#running.delete(kept);
      this.#context.changed();
    });
  }

  cancel(kept: KeptVolume): void {
    this.#running.get(kept)?.abort.abort(new VolumeError("invalid", "the restore was cancelled or replaced"));
  }

  /** Resolves when the archive is unpacked. @throws VolumeError */
  upload(kept: KeptVolume, id: string, archive: Readable): Promise<void> {
    return this.#sources.upload(kept, id, archive);
  }

  async #persist(kept: KeptVolume, request: FileRestore | undefined, signal: AbortSignal): Promise<void> {
    const { platform, logger } = this.#context;
    let message: string | undefined;
    const report = (progress: Omit<RestoreProgress, "id">): void => {
      if (request !== undefined) kept.restore = { id: request.id, message, ...progress };
      this.#context.changed();
    };
    for (let attempt = 0; ; attempt++) {
      try {
        report({ state: "working" });
        const outcome = await this.#attempt(kept, request, report, signal);
        logger.info({ volume: kept.name, ...outcome }, "finished a restore of files");
        return report({ message: undefined, ...outcome });
      } catch (error) {
        signal.throwIfAborted();
        message = messageOf(error).slice(0, 500);
        logger.warn({ volume: kept.name, error: message }, "failed to restore files");
        if (hasVolumeFailure(error, "notFound", "invalid")) return report({ state: "failed" });
        report({ state: "working" });
        await platform.timers.sleep(backoffDelayMs(attempt, retryBounds), { signal });
      }
    }
  }

  async #attempt(
    kept: KeptVolume,
    request: FileRestore | undefined,
    report: (progress: Omit<RestoreProgress, "id">) => void,
    signal: AbortSignal,
  ): Promise<Outcome> {
    const { platform, pools } = this.#context;
    const existing = await this.#finishEarlierSwitch(kept);
    if (request === undefined) return { state: "done" };
    const finished = existing && (await this.#switcher(existing).finished());
    if (finished?.id === request.id) return { state: "done", ofMs: finished.ofMs };
    if (existing !== undefined && request.onlyIfMissing) return { state: "survived" };
    const home = existing ?? (await this.#newHome(kept, request));
    const replaced = request.source.kind === "replaced" ? await this.#switcher(home).lastReplaced() : undefined;
    const path = replaced === undefined ? request.path : replaced.path;
    if (existing !== undefined) await this.#switcher(home).missingPart(path);
    const staging = new Staging(platform, home, path, signal);
    try {
      await staging.begin(pools.get(home.root)?.quotas);
      const ofMs = await this.#sources.stage(kept, { request, replaced, staging, report, signal });
      // The undo of a restore that only added something removes it again.
      const isPresent = await staging.finish();
      if (!isPresent && replaced === undefined)
        throw new VolumeError("notFound", `the copy has no ${path ?? "root folder"}; paths begin at the volume's root`);
      // As with cp, the operator means to put the file into the folder.
      const isPartialUpload = request.source.kind === "upload" && existing !== undefined && path !== undefined;
      if (isPartialUpload && (await this.#switcher(home).replacesFolderByFile(path)))
        throw new VolumeError("invalid", `${path} is a folder, which the file would replace; pass --path ${path}/NAME`);
      const step = { id: request.id, path, ofMs, atMs: Math.floor(platform.clock.nowMs()) };
      if (existing === undefined) await this.#switcher(home).create(step);
      else await this.#place(kept, home, { step, isPresent }, () => report({ state: "stoppingPods", ofMs }), signal);
      await this.#adopt(kept, home);
      return { state: "done", ofMs };
    } finally {
      const cleanUp = platform.timers.timeout(switchTimeoutMs);
      const isNeeded = await this.#context.localVolumes.isSwitching(home.path);
      if (!isNeeded) await discard(platform, staging.folder, cleanUp);
    }
  }

  async #place(
    kept: KeptVolume,
    home: Home,
    { step, isPresent }: { readonly step: Switch; readonly isPresent: boolean },
    onStopping: () => void,
    signal: AbortSignal,
  ): Promise<void> {
    using _interruption = await kept.interrupt(
      new VolumeError("unavailable", "a restore is replacing the volume's files"),
    );
    const missing = await this.#switcher(home).missingPart(step.path);
    if (missing !== undefined && (!isPresent || (await this.#switcher(home).add({ ...step, path: missing })))) return;
    onStopping();
    using _withdrawal = await withdrawClaim(this.#context, kept.claim, signal);
    // The pods may have changed it until they stopped.
    const path = (await this.#switcher(home).missingPart(step.path)) ?? step.path;
    await this.#switcher(home).replace({ ...step, path });
    await this.#adopt(kept, home);
  }

  /** @returns the volume's home, if it has a directory */
  async #finishEarlierSwitch(kept: KeptVolume): Promise<Home | undefined> {
    const { localVolumes, pools, locate, platform } = this.#context;
    const path = localVolumes.pathOf(kept.volume);
    if (await localVolumes.isSwitching(path)) {
      await pools.open(dirname(path));
      const home = await pools.homeOf(path);
      const step = await this.#switcher(home).unfinished();
      using _withdrawal = await withdrawClaim(this.#context, kept.claim, platform.timers.timeout(switchTimeoutMs));
      if (step !== undefined) await this.#switcher(home).replace(step);
      await this.#adopt(kept, home);
    }
    await locate(kept);
    return kept.home;
  }

  async #newHome({ volume }: KeptVolume, { id, path, source }: FileRestore): Promise<Home> {
    const { localVolumes, roots, pools } = this.#context;
    // A new claim may get a part of another volume. With a part of their own, the pods would start without the rest.
    const isOfAnother =
      ("volume" in source && source.volume !== volume.metadata?.name) ||
      (source.kind === "backup" && source.repository !== repositoryOf(volume));
    if ((path !== undefined && !isOfAnother) || source.kind === "replaced")
      throw new VolumeError("invalid", "the volume has no directory; restore all of it, or the path to your own disk");
    const directory = localVolumes.pathOf(volume);
    if (!(await roots.create(dirname(directory))))
      throw new VolumeError(
        "unavailable",
        `${dirname(dirname(directory))} does not exist on the node; create or mount it`,
      );
    return pools.newHome(directory, `${volume.metadata?.uid}/${id}`);
  }

  /** The volume may have another root now. */
  async #adopt(kept: KeptVolume, { path }: Home): Promise<void> {
    const { pools, locate, localVolumes } = this.#context;
    pools.forgetLimit(path);
    await locate(kept);
    kept.lastAtMs.clear();
    localVolumes.noteNews();
    this.#onRestored(kept);
  }

  #switcher(home: Home): Switcher {
    const { platform } = this.#context;
    return new Switcher(platform, home, platform.timers.timeout(switchTimeoutMs));
  }
}

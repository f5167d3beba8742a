// Brings back the files of the restored claims whose directory or node is missing. Files that exist are never replaced.
import {
  fileRestoreOf,
  missingPartOf,
  withFileRestore,
  type PersistentVolume,
  type RestoreProgress,
} from "@triarch/apimachinery";
import { messageOf } from "@triarch/base";
import { resourceRefs, type KubeClient } from "@triarch/client";
import { hasStatus } from "@triarch/cluster-api";
import type { Platform } from "@triarch/platform";
import { OperationError, type Progress } from "@triarch/reporting";
import { readClaimCopies } from "../volumes/claim-copies.ts";
import { copyText, copyTimeText, sourceOf } from "../volumes/copy-choice.ts";
import { followRestore, readVolumeAndNode } from "../volumes/follow-restore.ts";
import { failedNote, keptNote, planFiles, type FilesPlan, type RestoredTime } from "./files-plan.ts";

export interface FilesOutcome {
  readonly note: string;
  readonly hasFailed: boolean;
}

interface FilesContext {
  readonly platform: Platform;
  readonly client: KubeClient;
  readonly time: RestoredTime;
  readonly progress: Progress | undefined;
  readonly signal: AbortSignal | undefined;
}

/** The provisioner and the servers may write to the volume at the same time. */
const attemptsMax = 5;
/** For the restored workloads to create the pods that the volume's new node has to fit. */
const podsCreationMs = 2_000;

export class MissingFiles {
  readonly #context: FilesContext;
  #hasAwaitedPods = false;

  constructor(context: FilesContext) {
    this.#context = context;
  }

  /** Changes nothing. @param saved the volume as in the backup, in case it no longer exists */
  async preview(saved: PersistentVolume): Promise<FilesOutcome> {
    const { volume = saved } = await readVolumeAndNode(this.#context.client, saved.metadata?.name ?? "");
    const plan = await this.#plan(volume);
    if (plan.kind === "none") return { note: plan.reason, hasFailed: true };
    return { note: `its files come back from ${copyText(plan.copy)}`, hasFailed: false };
  }

  /** Makes the request, or adopts a pending one. @returns a function that waits for its outcome */
  async request(name: string): Promise<() => Promise<FilesOutcome>> {
    const { client, platform, time, signal } = this.#context;
    for (let attempt = 1; ; attempt++) {
      const { volume, node } = await readVolumeAndNode(client, name);
      if (volume === undefined) return settled(`FAILED: its volume ${name} was deleted meanwhile`, true);
      const missing = missingPartOf(volume, node);
      if (missing === undefined) return settled(keptNote(volume, time), false);
      const plan = await this.#plan(volume);
      const pending = fileRestoreOf(volume);
      if (plan.kind === "none") return settled(failedNote(volume, missing, plan.reason), true);
      if (typeof pending === "object" && pending.source.kind !== "upload")
        return () => this.#follow(volume, pending.id);
      if (node === undefined && !this.#hasAwaitedPods) await platform.timers.sleep(podsCreationMs, { signal });
      this.#hasAwaitedPods ||= node === undefined;
      const request = { id: platform.random.uuid(), source: sourceOf(plan.copy), onlyIfMissing: true } as const;
      try {
        await client.update(resourceRefs.persistentVolumes, withFileRestore(volume, request));
        return () => this.#follow(volume, request.id);
      } catch (cause) {
        if (!hasStatus(cause, 409) || attempt === attemptsMax) throw cause;
      }
    }
  }

  async #plan(volume: PersistentVolume): Promise<FilesPlan> {
    const { client, time, signal } = this.#context;
    const live = await readVolumeAndNode(client, volume.metadata?.name ?? "");
    const known = await readClaimCopies(client, { claim: claimOf(volume), ...live }, signal);
    return planFiles({ volume, node: live.node, known, asOfMs: time.asOfMs });
  }

  async #follow(requested: PersistentVolume, id: string): Promise<FilesOutcome> {
    const { platform, client, progress, time, signal } = this.#context;
    const name = requested.metadata?.name ?? "";
    const follow = (onDetail: (text: string) => void): Promise<RestoreProgress> =>
      followRestore(platform, client, { volume: name, id, onDetail, signal });
    let outcome: RestoreProgress;
    try {
      outcome = await (progress?.step(`Restoring ${claimOf(requested)}`, (step) =>
        follow((text) => step.detail(text)),
      ) ?? follow(() => undefined));
    } catch (error) {
      signal?.throwIfAborted();
      if (!(error instanceof OperationError)) throw error;
      return { note: `FAILED: ${messageOf(error)}; ${error.remedy}`, hasFailed: true };
    }
    if (outcome.state === "survived") return { note: keptNote(requested, time), hasFailed: false };
    if (outcome.state === "failed")
      return {
        note: failedNote(requested, "directory", outcome.message ?? "its node gave no reason"),
        hasFailed: true,
      };
    const ofTime = outcome.ofMs === undefined ? "" : `; they are of ${copyTimeText(outcome.ofMs)}`;
    return { note: `has its files back${ofTime}`, hasFailed: false };
  }
}

function settled(note: string, hasFailed: boolean): () => Promise<FilesOutcome> {
  return () => Promise.resolve({ note, hasFailed });
}

function claimOf({ spec }: PersistentVolume): string {
  return `${spec?.claimRef?.namespace}/${spec?.claimRef?.name}`;
}

// The steps that several destinations of `triarch volume restore` have in common.
import { fileRestore, type PersistentVolume, type RestoreProgress } from "@triarch/apimachinery";
import { resourceRefs, type KubeClient } from "@triarch/client";
import { hasStatus } from "@triarch/cluster-api";
import type { SetAsideFiles } from "@triarch/plans";
import { copyText, followRestore, readClaimCopies, type VolumeCopy } from "@triarch/recovery";
import { durationText, OperationError } from "@triarch/reporting";
import type { FoundClaim } from "./claim-lookup.ts";
import { requireCopy } from "./restore-choice.ts";
import type { RestoreContext, RestoreIntent } from "./restore-options.ts";
import { awaitedAnnotation } from "./restore-request.ts";
import { findSetAside, setAsideText } from "./set-aside.ts";

/** The provisioner and the servers may write to the volume at the same time. */
const attemptsMax = 5;

export type AsideCopy = SetAsideFiles & { readonly kind: "aside" };

/** @returns the newest that the options allow, and their description for the operator. @throws OperationError */
export async function findAsideCopy(
  { claim, node, asOfMs = Infinity }: RestoreIntent,
  { client }: RestoreContext,
): Promise<{ readonly copy: AsideCopy; readonly text: string }> {
  const [files] = await findSetAside(client, { owner: claim.key, node, asOfMs });
  return { copy: { ...files, kind: "aside" }, text: setAsideText(files) };
}

/** @returns the copy, and its description for the operator. @throws OperationError */
export async function findCopy(
  { asOfMs }: RestoreIntent,
  found: FoundClaim,
  usesPoints: boolean,
  { platform, client, progress, signal }: RestoreContext,
): Promise<{ readonly copy: VolumeCopy; readonly text: string }> {
  const claim = found.name.key;
  const known = await progress.step("Listing the copies", () => readClaimCopies(client, { ...found, claim }, signal));
  const copy = requireCopy(claim, known, { asOfMs, usesPoints });
  for (const gap of [usesPoints ? known.unknown.points : undefined, known.unknown.saved])
    if (gap !== undefined) progress.note(`a nearer copy may exist, because ${gap}`);
  const isFormer = found.volume !== undefined && copy.volume !== found.volume.metadata?.name;
  const age = durationText(platform.clock.nowMs() - copy.atMs);
  return { copy, text: `${copyText(copy)}, ${age} ago${isFormer ? `, of its former volume ${copy.volume}` : ""}` };
}

/** @param change returns undefined to leave the volume as it is */
export async function updateVolume(
  { client }: { readonly client: Pick<KubeClient, "get" | "update"> },
  name: string,
  change: (volume: PersistentVolume) => PersistentVolume | undefined,
): Promise<void> {
  for (let attempt = 1; ; attempt++) {
    const changed = change(await client.get<PersistentVolume>(resourceRefs.persistentVolumes, { name }));
    try {
      if (changed !== undefined) await client.update(resourceRefs.persistentVolumes, changed);
      return;
    } catch (cause) {
      if (!hasStatus(cause, 409) || attempt === attemptsMax) throw cause;
    }
  }
}

export interface Awaited {
  readonly volume: string;
  readonly id: string;
  readonly upload?: ((node: string, onDetail: (text: string) => void) => Promise<void>) | undefined;
  /** For a restore that fails for good. */
  readonly remedy: string;
}

/** @throws OperationError "rejected" if the node has given up */
export async function awaitRestore(
  { volume, id, upload, remedy }: Awaited,
  context: RestoreContext,
): Promise<RestoreProgress> {
  const { platform, client, progress, signal } = context;
  const finish = (annotations: Readonly<Record<string, null>> = {}) =>
    client.patch(
      resourceRefs.persistentVolumes,
      { name: volume },
      { metadata: { annotations: { [awaitedAnnotation]: null, ...annotations } } },
      { type: "merge" },
    );
  try {
    return await progress.step("Restoring the files", async (step) => {
      const onDetail = (text: string): void => step.detail(text);
      const onAwaitingUpload = upload && ((node: string) => upload(node, onDetail));
      const outcome = await followRestore(platform, client, { volume, id, onDetail, onAwaitingUpload, signal });
      await finish();
      if (outcome.state !== "failed") return outcome;
      throw new OperationError("rejected", outcome.message ?? "the node gave no reason", { remedy });
    });
  } catch (error) {
    if (signal.aborted) progress.note("the request stays; repeat the command to follow it");
    // The node would wait for ever for files that cannot be read.
    else if (error instanceof OperationError && error.failure.code === "unreadable")
      await finish({ [fileRestore.requestAnnotation]: null });
    throw error;
  }
}

// The steps that recover and repair share.
import type { AdminAccess } from "@triarch/cluster-api";
import type { RowReview } from "@triarch/etcd-server";
import type { DirectoryOf } from "@triarch/host-files";
import { OperationError, type Progress } from "@triarch/reporting";
import type { Platform } from "@triarch/platform";
import { forgetHolders } from "../present/forget-holders.ts";
import { ownEncryption } from "../present/present-state.ts";
import { EditingReview } from "../rows/row-edits.ts";
import { installStores, stageStores } from "../stores/install.ts";
import { memberWithQuorum } from "../stores/live-members.ts";
import { openSnapshot } from "../source/source.ts";
import type { Target } from "../stores/target.ts";
import type { Workspace } from "../stores/workspace.ts";

export interface RebuildOptions<Plan> {
  readonly progress: Progress;
  /** Called once, before anything is changed. False cancels the operation. */
  readonly confirm: (plan: Plan) => boolean | Promise<boolean>;
  readonly signal?: AbortSignal | undefined;
}

export interface Rebuilt {
  readonly kind: "rebuilt";
  readonly root: string;
  /** The last revision that was kept. */
  readonly revision: number;
  readonly target: Target;
  /** The folders that hold the previous data, one for each disk. */
  readonly kept: readonly string[];
}

export const restoreRemedy = "restore a snapshot with `triarch snapshot restore FILE`; nothing was changed";

interface RebuildSource extends Pick<RebuildOptions<never>, "progress" | "signal"> {
  readonly operation: "recover" | "repair";
  readonly file: string;
  /** Undefined for a store without nodes. */
  readonly directory: DirectoryOf<"local" | "server"> | undefined;
}

const acceptAll: RowReview = { visit: () => undefined, finish: async () => new Set() };

/** Replaces the stores with the state in a snapshot file. The caller holds the stores' locks. */
export async function rebuild(
  platform: Platform,
  workspace: Workspace,
  target: Target,
  source: RebuildSource,
): Promise<Rebuilt> {
  const { operation, file, directory, progress, signal } = source;
  await using snapshot = await openSnapshot(file, {}, { scratchDir: workspace.scratch, platform });
  // The writes that were lost may have moved pods.
  const editor = forgetHolders(platform, { present: undefined, hasLostMachines: operation === "recover" });
  const review = directory && new EditingReview(acceptAll, [editor], await ownEncryption(platform, directory));
  const onProgress = (): void => signal?.throwIfAborted();
  const { snapshotRevision } = await progress.step("Writing the new store", () =>
    stageStores(platform, workspace, target, { file: snapshot.file, onProgress, ...(review && { review }) }),
  );
  signal?.throwIfAborted();
  const kept = await installStores(platform, workspace, target, { operation });
  return { kind: "rebuilt", root: workspace.root, revision: snapshotRevision, target, kept };
}

export async function requireNoQuorum(access: AdminAccess): Promise<void> {
  const member = await memberWithQuorum(access);
  if (member === undefined) return;
  throw new OperationError("quorumIntact", `${member.name} has a quorum, so no recovery is needed`, {
    remedy:
      "start the lost server, or run `triarch member remove NAME` and join a new one; a local cluster has `triarch member replace`; nothing was changed",
  });
}

export async function requireConfirmation(
  response: boolean | Promise<boolean>,
  signal: AbortSignal | undefined,
): Promise<void> {
  const isConfirmed = await response;
  signal?.throwIfAborted();
  if (isConfirmed) return;
  throw new OperationError("notConfirmed", "not confirmed", { remedy: "pass --yes to continue; nothing was changed" });
}

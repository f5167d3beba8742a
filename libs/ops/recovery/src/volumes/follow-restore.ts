// Follows a `FileRestore` to its end. The request is stored, so it goes on when the caller stops.
import {
  fileRestoreOf,
  isFinalRestoreState,
  isReady,
  localPathNode,
  restoreOutcomeOf,
  volumeReportOf,
  type Node,
  type PersistentVolume,
  type RestoreProgress,
} from "@triarch/apimachinery";
import { resourceRefs, type KubeClient } from "@triarch/client";
import { hasStatus } from "@triarch/cluster-api";
import type { Platform } from "@triarch/platform";
import { bytesText, durationText, OperationError } from "@triarch/reporting";

export interface FollowOptions {
  readonly volume: string;
  readonly id: string;
  readonly onDetail: (text: string) => void;
  /** Called again if the node still waits some time after it has returned. */
  readonly onAwaitingUpload?: ((node: string) => Promise<void>) | undefined;
  readonly signal?: AbortSignal | undefined;
}

export type RestoreState =
  | { readonly kind: "ended"; readonly outcome: RestoreProgress }
  | { readonly kind: "withdrawn" }
  /** `isBlocked`: no node works on it, or its last attempt has failed. */
  | { readonly kind: "pending"; readonly detail: string; readonly isBlocked: boolean; readonly awaitsUpload?: boolean };

const pollMs = 250;
const patienceMs = { blocked: 120_000, working: 1_800_000, uploadReport: 15_000 };
const uploadsMax = 3;

/** @returns the final state, also `failed`. @throws OperationError "rejected" if it was withdrawn, or "timeout" */
export async function followRestore(
  { clock, timers }: Pick<Platform, "clock" | "timers">,
  client: Pick<KubeClient, "get">,
  { volume: name, id, onDetail, onAwaitingUpload, signal }: FollowOptions,
): Promise<RestoreProgress> {
  let last = { detail: "", atMs: clock.monotonicMs() };
  let blockedSinceMs: number | undefined;
  let upload = { count: 0, endedAtMs: -Infinity };
  for (;;) {
    signal?.throwIfAborted();
    const { volume, node } = await readVolumeAndNode(client, name);
    const state = volume === undefined ? undefined : restoreStateOf(volume, node, id);
    if (state?.kind === "ended") return state.outcome;
    if (state?.kind !== "pending")
      throw new OperationError("rejected", "the request was withdrawn, or replaced by another", {
        remedy: "see `triarch volume list`",
      });
    const nowMs = clock.monotonicMs();
    if (state.detail !== last.detail) last = { detail: state.detail, atMs: nowMs };
    blockedSinceMs = state.isBlocked ? (blockedSinceMs ?? nowMs) : undefined;
    onDetail(state.detail);
    if (nowMs - (blockedSinceMs ?? nowMs) > patienceMs.blocked) throw stalled(state.detail, patienceMs.blocked);
    if (nowMs - last.atMs > patienceMs.working) throw stalled(state.detail, patienceMs.working);
    if (state.awaitsUpload === true && nowMs - upload.endedAtMs > patienceMs.uploadReport) {
      if (onAwaitingUpload === undefined || upload.count === uploadsMax) throw stalled(state.detail, nowMs - last.atMs);
      await onAwaitingUpload(node?.metadata?.name ?? "");
      upload = { count: upload.count + 1, endedAtMs: clock.monotonicMs() };
      last = { ...last, atMs: upload.endedAtMs };
    }
    await timers.sleep(pollMs);
  }
}

export function restoreStateOf(volume: PersistentVolume, node: Node | undefined, id: string): RestoreState {
  const [outcome, request] = [restoreOutcomeOf(volume), fileRestoreOf(volume)];
  if (outcome?.id === id) return { kind: "ended", outcome };
  if (typeof request !== "object" || request.id !== id) return { kind: "withdrawn" };
  const blocked = (detail: string): RestoreState => ({ kind: "pending", detail, isBlocked: true });
  const nodeName = localPathNode(volume);
  if (node === undefined) return blocked("waiting for a ready node that fits the claim's pods and class");
  const progress = volumeReportOf(node, volume)?.restore;
  if (progress?.id === id && isFinalRestoreState(progress.state))
    return blocked("waiting for the controller manager to record the outcome");
  if (!isReady(node)) return blocked(`waiting for ${nodeName}, which is not ready`);
  if (progress?.id !== id) return blocked(`waiting for ${nodeName} to begin`);
  const awaitsUpload = progress.state === "awaitingUpload";
  const isBlocked = progress.message !== undefined && !awaitsUpload && !progress.doneBytes;
  return { kind: "pending", detail: restoreProgressText(progress), isBlocked, awaitsUpload };
}

export function restoreProgressText({ state, doneBytes, totalBytes, message }: RestoreProgress): string {
  const step =
    state === "awaitingUpload"
      ? "waiting for the files"
      : state === "stoppingPods"
        ? "stopping the pods"
        : (byteProgressText(doneBytes, totalBytes) ?? "preparing the files");
  return message === undefined ? step : `${step}; trying again after: ${message}`;
}

export function byteProgressText(doneBytes: number | undefined, totalBytes: number | undefined): string | undefined {
  if (doneBytes === undefined) return undefined;
  return totalBytes ? `${bytesText(doneBytes)} of ${bytesText(totalBytes)}` : bytesText(doneBytes);
}

export async function readVolumeAndNode(client: Pick<KubeClient, "get">, name: string) {
  const volume = await client.get<PersistentVolume>(resourceRefs.persistentVolumes, { name }).catch(ignoreNotFound);
  const nodeName = volume && localPathNode(volume);
  const node = nodeName
    ? await client.get<Node>(resourceRefs.nodes, { name: nodeName }).catch(ignoreNotFound)
    : undefined;
  return { volume, node };
}

export function ignoreNotFound(error: unknown): undefined {
  if (!hasStatus(error, 404)) throw error;
}

function stalled(detail: string, waitedMs: number): OperationError {
  return new OperationError("timeout", `the restore has not advanced for ${durationText(waitedMs)}: ${detail}`, {
    remedy: "the request stays; see `triarch status`, and repeat the command to follow it",
  });
}

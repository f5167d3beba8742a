// The Cluster object holds one rotation at a time. These functions read whose turn it is. Pure.
import { parseRotationRequest, rotationOperation, type RotationProgress, type RotationRequest } from "@triarch/plans";
import type { ClusterObject } from "@triarch/cluster-api";

export function progressOf(object: ClusterObject | undefined): RotationProgress | undefined {
  return object?.status?.operations?.progress[rotationOperation] as RotationProgress | undefined;
}

/** Undefined if there is none, or it is invalid. */
export function requestOf(object: ClusterObject): RotationRequest | undefined {
  const request = parseRotationRequest(object.spec?.operations?.[rotationOperation]);
  return typeof request === "string" ? undefined : request;
}

/** The rotation that has begun, or else a request that the leader has not begun yet. */
export function unfinishedRotation(object: ClusterObject): RotationProgress | undefined {
  const [request, progress] = [requestOf(object), progressOf(object)];
  if (progress !== undefined && !["pending", "complete", "rejected"].includes(progress.phase)) return progress;
  if (request === undefined) return undefined;
  if (progress?.id !== request.id) return { id: request.id, keys: request.keys, phase: "pending" };
  return progress.phase === "pending" ? progress : undefined;
}

/** The rotation that is held because its request is gone, as after a restore. */
export function droppedRotation(object: ClusterObject | undefined): RotationProgress | undefined {
  const progress = progressOf(object);
  if (object === undefined || progress?.isPaused !== true) return undefined;
  return requestOf(object)?.id === progress.id ? undefined : progress;
}

/**
 * The state of one rotation for a client that polls, and so can miss `complete` when the next request follows at once.
 * @param seen the last state of that rotation that the client saw
 * @returns undefined while the state is not known
 */
export function followedRotation(
  object: ClusterObject,
  id: string,
  seen: RotationProgress | undefined,
): RotationProgress | "replaced" | undefined {
  const [request, progress] = [requestOf(object), progressOf(object)];
  const own = progress?.id === id ? progress : undefined;
  if (request?.id === id || own?.phase === "complete") return own;
  if (request === undefined || seen?.phase !== "retire" || progress?.phase === "rejected") return "replaced";
  // The leader begins a rotation only when the last phase of the previous one is in effect.
  const hasNextBegun = progress?.id === request.id && progress.phase !== "pending";
  return hasNextBegun ? { ...seen, phase: "complete", waitingFor: undefined } : undefined;
}

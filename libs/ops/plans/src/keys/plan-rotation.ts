// What the leading server does next in a rotation of keys. Every phase may be held for any length of time.
import type { OperationProgress } from "../model/operations.ts";
import { rotatedKeys, type KeyPhase, type Keyring, type RotatedKey } from "./keyring.ts";

/** The name of the request in `spec.operations`, and of its progress. */
export const rotationOperation = "rotation";
/** Components poll their files each second, and reconnect with what they find. */
const rotationSettleMs = 4_000;
/** With `force`, an agent that is running gets this long in each phase, whatever it reports. */
const forcedAgentWaitMs = 10_000;

export interface RotationRequest {
  /** Another id requests another rotation. */
  readonly id: string;
  readonly keys: readonly RotatedKey[];
  /** Holds the rotation when this phase is in effect everywhere. */
  readonly stopAfter?: "trust" | "issue" | undefined;
  /** Waits neither for agents nor for kubeconfigs of the old CA. */
  readonly force?: boolean | undefined;
  /** How long tokens of the old service account key keep working. Default: a day. */
  readonly graceSeconds?: number | undefined;
}

export interface RotationObstacle {
  readonly kind: "server" | "agent" | "kubeconfig";
  readonly name: string;
}

export interface RotationProgress extends OperationProgress {
  readonly id: string;
  readonly keys: readonly RotatedKey[];
  readonly phase: "pending" | KeyPhase | "complete" | "rejected";
  /** It continues when the request allows it. */
  readonly isPaused?: boolean | undefined;
  readonly waitingFor?: readonly RotationObstacle[] | undefined;
  /** Secrets that the current leader has encrypted again, and those that it could not read. */
  readonly secrets?: { readonly rewritten: number; readonly unreadable: number } | undefined;
  readonly message?: string | undefined;
}

export interface RotationView {
  readonly rotation: Keyring["rotation"];
  readonly request: RotationRequest | undefined;
  /** The members that have not installed the leader's keyring. */
  readonly serversBehind: readonly string[];
  readonly agentsBehind: readonly { readonly name: string; readonly isOff: boolean }[];
  /** The kubeconfigs that only the old CA makes valid. */
  readonly kubeconfigs: readonly string[];
  /** For how long no host has been behind, on this leader's monotonic clock. */
  readonly settledMs: number;
  /** For how long this leader has seen the phase. */
  readonly phaseAgeMs?: number;
  /** This leader has rewritten the Secrets with the new keys. */
  readonly isRewritten: boolean;
}

export interface RotationPlan {
  readonly action: "none" | "begin" | "issue" | "rewrite" | "retire";
  readonly progress: RotationProgress | undefined;
}

export function planRotation(view: RotationView): RotationPlan {
  const { rotation, request } = view;
  const servers = view.serversBehind.map((name) => ({ kind: "server" as const, name }));
  if (rotation === undefined || (rotation.phase === "retire" && rotation.id !== request?.id)) {
    if (request === undefined) return { action: "none", progress: undefined };
    const progress = { id: request.id, keys: request.keys, phase: "pending", waitingFor: servers } as const;
    // The previous rotation's last phase must be in effect too.
    return { action: servers.length === 0 ? "begin" : "none", progress };
  }
  // A restore, or an edit of the Cluster object, has dropped the request.
  if (request?.id !== rotation.id) return { action: "none", progress: { ...rotation, isPaused: true } };
  const waitingFor = hostsAwaited(view);
  if (waitingFor.length > 0 || view.settledMs < rotationSettleMs)
    return { action: "none", progress: { ...rotation, waitingFor } };
  if (rotation.phase === "retire") return { action: "none", progress: { ...rotation, phase: "complete" } };
  if (rotation.phase === "issue" && !view.isRewritten) return { action: "rewrite", progress: rotation };
  if (request.stopAfter === rotation.phase || request.stopAfter === "trust")
    return { action: "none", progress: { ...rotation, isPaused: true } };
  if (rotation.phase === "trust") return { action: "issue", progress: rotation };
  const kubeconfigs = request.force === true || !rotation.keys.includes("ca") ? [] : view.kubeconfigs;
  const progress = { ...rotation, waitingFor: kubeconfigs.map((name) => ({ kind: "kubeconfig" as const, name })) };
  return { action: kubeconfigs.length === 0 ? "retire" : "none", progress };
}

/** A server is always awaited: without the new keys it could neither vote nor read Secrets. An agent catches up alone. */
export function hostsAwaited(
  view: Pick<RotationView, "request" | "serversBehind" | "agentsBehind" | "phaseAgeMs">,
): readonly RotationObstacle[] {
  const { request, serversBehind, agentsBehind } = view;
  const agents = awaitsAgents(view) ? agentsBehind.filter(({ isOff }) => !isOff || request?.force !== true) : [];
  return [
    ...serversBehind.map((name) => ({ kind: "server" as const, name })),
    ...agents.map(({ name }) => ({ kind: "agent" as const, name })),
  ];
}

export function awaitsAgents({ request, phaseAgeMs = 0 }: Pick<RotationView, "request" | "phaseAgeMs">): boolean {
  return request?.force !== true || phaseAgeMs < forcedAgentWaitMs;
}

/** @returns the request, or what is wrong with it */
export function parseRotationRequest(value: unknown): RotationRequest | string {
  const { id, keys, stopAfter, force, graceSeconds, ...rest } = Object(value) as Record<string, unknown>;
  const [unknown] = Object.keys(rest);
  if (unknown !== undefined) return `${JSON.stringify(unknown.slice(0, 64))} is not a field of a rotation`;
  if (typeof id !== "string" || !/^[\w.:-]{1,64}$/.test(id))
    return "id must be 1 to 64 letters, digits or punctuation of _.:-";
  const known = rotatedKeys.filter((key) => Array.isArray(keys) && keys.includes(key));
  if (!Array.isArray(keys) || known.length === 0 || known.length !== new Set(keys).size)
    return `keys must list some of ${rotatedKeys.join(", ")}`;
  if (stopAfter !== undefined && stopAfter !== "trust" && stopAfter !== "issue")
    return "stopAfter must be trust or issue";
  if (force !== undefined && typeof force !== "boolean") return "force must be true or false";
  if (graceSeconds !== undefined && !(typeof graceSeconds === "number" && graceSeconds >= 0 && graceSeconds < 1e9))
    return "graceSeconds must be a number of seconds";
  return { id, keys: known, stopAfter, force, graceSeconds };
}

// The controller's decision on a guard whose lease has run out. Two things must hold for a proof: the node was not
// released (proof.ts), and nothing suggests that its guard is dead on a machine that still runs.
import type { GuardRecord } from "./guard-record.ts";
import { judgeTestimony, recordAfterExpiry, type Testimony } from "./proof.ts";
import { witnessesOf } from "./roster.ts";
import { guardTiming, leaseMsOf } from "./timing.ts";

export interface Evidence extends Omit<Testimony, "node" | "commitment"> {
  /** The time since `atExpiry` was read. */
  readonly hearingMs: number;
  /** False for a node on a loopback address, whose port is that of a machine which runs on. */
  readonly hasOwnKernel: boolean;
  /** For how long the controller itself has not heard the guard, and neither the kubelet nor the kernel. */
  readonly silentMs: { readonly guard: number; readonly machine: number };
}

export type VerdictPlan =
  | { readonly kind: "fenced" | "pending" }
  /** "waiting": a proof is overdue, but may still come. "noProof": only the node's token can change it. */
  | { readonly kind: "waiting" | "noProof"; readonly reason: string };

/** For the witnesses' renewals. */
const hearingMsMax = 15_000;
const reasons = {
  starting: "its guard was starting",
  released: "other nodes may have allowed it to keep its pods",
  outlived: "the machine still responded after its guard had gone silent",
  absent: "too few of its witnesses are running",
  unwatched: "none of the nodes that used to reach its guard is running",
} as const;

/** The silence after which a hearing begins. */
export function expiryMsOf({ commitment }: GuardRecord): number {
  return commitment === undefined ? leaseMsOf(0) + guardTiming.stopMs : commitment.leaseMs + commitment.stopMs;
}

export function planVerdict(record: GuardRecord, evidence: Evidence): VerdictPlan {
  const { node, commitment, obstacle, verdict, callers = [] } = record;
  if (commitment === undefined) return { kind: "noProof", reason: obstacle ?? reasons.starting };
  const testimony = { ...evidence, node, commitment };
  if (hasSentToken(testimony)) return { kind: "fenced" };
  if (verdict !== undefined) return verdict;
  const doubt = doubtAboutMachine(testimony, callers);
  const result = judgeTestimony(testimony);
  if (doubt?.kind === "noProof") return doubt;
  if (result === "impossible") return { kind: "noProof", reason: reasons.released };
  if (result === "proven" && doubt === undefined) return { kind: "fenced" };
  if (evidence.hearingMs < hearingMsMax) return { kind: "pending" };
  return doubt ?? { kind: "waiting", reason: reasons.absent };
}

function hasSentToken(testimony: Testimony): boolean {
  const { commitment, roster } = testimony;
  const { token } = commitment;
  if (token === undefined || roster === undefined || witnessesOf(roster, commitment) === undefined) return false;
  return roster.witnesses.some(({ node }) => recordAfterExpiry(testimony, node)?.tokens?.includes(token));
}

/** A port that has never responded says nothing, so only the guard's callers count. */
function doubtAboutMachine(testimony: Testimony & Evidence, callers: readonly string[]): VerdictPlan | undefined {
  const { node, commitment, silentMs, hearingMs } = testimony;
  const fellSilentWithGuard = silentMs.guard - silentMs.machine <= guardTiming.suspicionMs;
  const stillResponds = silentMs.machine < 2 * guardTiming.suspicionMs;
  const outlived: VerdictPlan = { kind: "noProof", reason: reasons.outlived };
  if (!testimony.hasOwnKernel) return fellSilentWithGuard ? undefined : outlived;
  const ports = callers.map((caller) => recordAfterExpiry(testimony, caller)?.ports?.[node]);
  if (ports.includes("refused")) return outlived;
  // The knocks lag behind a machine that has only just gone.
  if (ports.includes("open") || stillResponds)
    return hearingMs > commitment.leaseMs ? outlived : { kind: "waiting", reason: reasons.outlived };
  if (ports.includes("gone")) return undefined;
  if (!ports.includes("silent")) return { kind: "waiting", reason: reasons.unwatched };
  // The callers have restarted, and no longer know whether the guard ran for as long as the machine responded.
  return fellSilentWithGuard ? undefined : { kind: "waiting", reason: reasons.outlived };
}

// The guard's half of ADR 23: what the node owes, given the commitments that it has sent.
//
//   unknown ──write──► free ──sends a commitment──► committed ──the lease runs out──► lapsed
//                       ▲◄──released, or a write without one──┘                         │
//                       └◄──────────────────────write───────────────────────────────────┘
//
// 1. A commitment binds from the moment that it is sent, because it may be stored although no response arrives.
// 2. Only a write that was acknowledged extends the lease, and it counts from when it was sent.
// 3. After a failed write the same commitment is sent again, so at most two can be in the store.
import type { Commitment } from "./guard-record.ts";
import type { Permit } from "./permit.ts";
import type { Roster, Witness } from "./roster.ts";

/** A commitment, and the runs that can testify on it. */
export interface Offer {
  readonly commitment: Commitment;
  readonly witnesses: readonly Witness[];
}

type State =
  | { readonly kind: "unknown" | "free" | "lapsed" }
  /** `offers` is undefined after a restart of the guard, which only the API can then release. */
  | { readonly kind: "committed"; readonly untilMs: number; readonly offers: readonly Offer[] | undefined };

export class Bond {
  #state: State;
  /** What was sent last, if no response has arrived. */
  #inDoubt: { readonly offer: Offer | undefined } | undefined = { offer: undefined };
  /** Witnesses of the current offers whose runs are known to have ended. */
  #ended = new Set<string>();

  /** @param permit that of the previous guard since the machine's boot */
  constructor(permit: Pick<Permit, "standing" | "untilMs"> | undefined) {
    const { standing: kind = "unknown", untilMs = 0 } = permit ?? {};
    this.#state = kind === "committed" ? { kind, untilMs, offers: undefined } : { kind };
  }

  get standing(): Permit["standing"] {
    return this.#state.kind;
  }

  get untilMs(): number | undefined {
    return this.#state.kind === "committed" ? this.#state.untilMs : undefined;
  }

  /** Call it before every other method. */
  tick(nowMs: number): void {
    if (this.#state.kind === "committed" && nowMs >= this.#state.untilMs) this.#settle("lapsed");
  }

  /** @param wanted undefined withdraws the commitment. @returns what the next write carries */
  send(wanted: Offer | undefined, nowMs: number): Offer | undefined {
    const offer = this.#inDoubt === undefined || wanted === undefined ? wanted : this.#inDoubt.offer; // I3
    this.#inDoubt = { offer };
    if (offer === undefined) return undefined;
    const state = this.#state;
    if (state.kind !== "committed")
      this.#state = { kind: "committed", untilMs: nowMs + offer.commitment.leaseMs, offers: [offer] }; // I1
    else if (state.offers?.includes(offer) === false) this.#state = { ...state, offers: [...state.offers, offer] };
    return offer;
  }

  acknowledged(offer: Offer | undefined, sentAtMs: number): void {
    this.#inDoubt = undefined;
    this.#ended = new Set();
    this.#state =
      offer === undefined
        ? { kind: "free" }
        : { kind: "committed", untilMs: sentAtMs + offer.commitment.leaseMs, offers: [offer] }; // I2
  }

  /** Those whose runs have to end before the node is free. */
  remainingWitnesses(): readonly Witness[] {
    const offers = this.#state.kind === "committed" ? (this.#state.offers ?? []) : [];
    const byRun = new Map(offers.flatMap(({ witnesses }) => witnesses).map((witness) => [runKey(witness), witness]));
    return [...byRun.values()].filter((witness) => !this.#ended.has(runKey(witness)));
  }

  /** The node is released once none of its commitments can find enough witnesses. */
  runsEnded(witnesses: readonly Witness[]): void {
    const state = this.#state;
    if (state.kind !== "committed" || state.offers === undefined) return;
    for (const witness of witnesses) this.#ended.add(runKey(witness));
    const isVoid = (offer: Offer): boolean =>
      offer.witnesses.filter((witness) => !this.#ended.has(runKey(witness))).length < offer.commitment.witnessesNeeded;
    if (state.offers.every(isVoid)) this.#settle("free");
  }

  /** A run that a later generation lacks has ended. */
  rosterSeen(roster: Roster): void {
    const offers = this.#state.kind === "committed" ? (this.#state.offers ?? []) : [];
    const running = new Set(roster.witnesses.map(runKey));
    const earlier = offers.filter(
      ({ commitment }) => commitment.rosterId === roster.id && commitment.generation < roster.generation,
    );
    this.runsEnded(earlier.flatMap(({ witnesses }) => witnesses).filter((witness) => !running.has(runKey(witness))));
  }

  /** The next write carries no commitment, so that a node without the API is not bound again. */
  #settle(kind: "free" | "lapsed"): void {
    this.#state = { kind };
    this.#inDoubt = { offer: undefined };
  }
}

function runKey({ node, run }: Witness): string {
  return `${node} ${run}`;
}

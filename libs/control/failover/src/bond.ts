// The guard's half of ADR 23: what the node owes, given the commitments that it has sent.
//
//   unknown ──write──► free ──sends a commitment──► committed ──the lease runs out──► lapsed
//                       ▲◄──released, or a write without one──┘                         │
//                       └◄──────────────────────write───────────────────────────────────┘
//
// 1. A commitment binds from the moment that it is sent, because it may be stored although no response arrives.
// 2. A write that was acknowledged extends the lease, and it counts from when it was sent.
// 3. After a failed write the same commitment is sent again, so at most two can be in the store.
// 4. A witness that cannot store a release defers its testimony by one lease instead. The lease then runs until enough
//    witnesses could testify.
// 5. A response counts only if it arrives before its witness could have testified.
import type { Commitment } from "./guard-record.ts";
import type { Permit } from "./permit.ts";
import type { Witness } from "./roster.ts";

/** A commitment, and the runs that can testify on it. */
export interface Offer {
  readonly commitment: Commitment;
  readonly witnesses: readonly Witness[];
}

/** One witness does not testify on one commitment before this time. */
export type Deferral = readonly [testimonyKey: string, untilMs: number | "never"];

interface Committed {
  readonly kind: "committed";
  readonly untilMs: number;
  /** `untilMs` without the deferrals. */
  readonly renewedUntilMs: number;
  /** Undefined if a restart of the guard has lost them. Only the API can then release the node. */
  readonly offers: readonly Offer[] | undefined;
}

type State = { readonly kind: "unknown" | "free" | "lapsed" } | Committed;

export class Bond {
  #state: State;
  /** What was sent last, if no response has arrived. */
  #inDoubt: { readonly offer: Offer | undefined } | undefined = { offer: undefined };
  /** The `testimonyKey` of each witness that can no longer testify on an offer. */
  #ended = new Set<string>();
  readonly #deferrals = new Map<string, number>();
  #nowMs = -Infinity;

  /** @param permit that of the previous guard since the machine's boot. @param offers all that bound that guard */
  constructor(
    permit: Pick<Permit, "standing" | "untilMs" | "renewedUntilMs"> | undefined,
    offers?: readonly Offer[],
    deferrals: readonly Deferral[] = [],
  ) {
    const { standing: kind = "unknown", untilMs = 0, renewedUntilMs = untilMs } = permit ?? {};
    this.#state = kind === "committed" ? { kind, untilMs, renewedUntilMs, offers } : { kind };
    for (const [key, atMs] of deferrals) {
      if (atMs === "never") this.#ended.add(key);
      else this.#deferrals.set(key, atMs);
    }
  }

  get standing(): Permit["standing"] {
    return this.#state.kind;
  }

  get untilMs(): number | undefined {
    return this.#state.kind === "committed" ? this.#state.untilMs : undefined;
  }

  get renewedUntilMs(): number | undefined {
    return this.#state.kind === "committed" ? this.#state.renewedUntilMs : undefined;
  }

  /** With the releases, which a successor could no longer request in time (I5). */
  get deferrals(): readonly Deferral[] {
    if (this.#deferrals.size === 0) return [];
    return [...this.#deferrals, ...this.#ended.values().map((key): Deferral => [key, "never"])];
  }

  /** The earliest time at which one of `remainingWitnesses` could testify. */
  get nextTestimonyAtMs(): number {
    if (this.#deferrals.size === 0) return this.untilMs ?? Infinity;
    const times = this.offers.flatMap((offer) => this.#testimonyTimes(offer));
    return Math.min(this.untilMs ?? Infinity, ...times.filter((atMs) => atMs > this.#nowMs));
  }

  /** Those that bind the node, if they are known. */
  get offers(): readonly Offer[] {
    return this.#state.kind === "committed" ? (this.#state.offers ?? []) : [];
  }

  /** Call it before every other method. */
  tick(nowMs: number): void {
    this.#nowMs = nowMs;
    if (this.#state.kind === "committed" && nowMs >= this.#state.untilMs) this.#settle("lapsed");
  }

  /** @param wanted undefined withdraws the commitment. @returns what the next write carries */
  send(wanted: Offer | undefined, nowMs: number): Offer | undefined {
    const offer = this.#inDoubt === undefined || wanted === undefined ? wanted : this.#inDoubt.offer; // I3
    this.#inDoubt = { offer };
    if (offer === undefined) return undefined;
    const state = this.#state;
    if (state.kind !== "committed")
      this.#state = committedAt(nowMs, offer); // I1
    else if (state.offers?.includes(offer) === false) this.#state = { ...state, offers: [...state.offers, offer] };
    return offer;
  }

  acknowledged(offer: Offer | undefined, sentAtMs: number): void {
    this.#inDoubt = undefined;
    this.#ended = new Set();
    this.#deferrals.clear();
    this.#state = offer === undefined ? { kind: "free" } : committedAt(sentAtMs, offer); // I2
  }

  /** Those that can still be kept from testifying. @param byMs omits those that have deferred beyond this time */
  remainingWitnesses(byMs = Infinity): readonly Witness[] {
    const remaining = this.offers.flatMap((offer) =>
      this.#witnessesOf(offer).filter(
        (witness) => this.#isInTime(offer, witness) && this.#testimonyAtMs(offer, witness) <= byMs,
      ),
    );
    return [...new Map(remaining.map((witness) => [runKey(witness), witness])).values()];
  }

  released(witness: Witness, commitmentIds: readonly string[]): void {
    this.#dismiss([witness], this.#offersWith(commitmentIds));
  }

  /** I4. @param sentAtMs when the release was requested */
  deferred(witness: Witness, commitmentIds: readonly string[], sentAtMs: number): void {
    for (const offer of this.#offersWith(commitmentIds)) {
      if (!this.#isInTime(offer, witness)) continue;
      const untilMs = Math.max(this.#testimonyAtMs(offer, witness), sentAtMs + offer.commitment.leaseMs);
      this.#deferrals.set(testimonyKey(offer, witness), untilMs);
    }
    this.#extend();
  }

  runsEnded(witnesses: readonly Witness[]): void {
    this.#dismiss(witnesses, this.offers);
  }

  #dismiss(witnesses: readonly Witness[], offers: readonly Offer[]): void {
    for (const offer of offers)
      for (const witness of witnesses)
        if (this.#isInTime(offer, witness)) this.#ended.add(testimonyKey(offer, witness));
    if (offers.length > 0) this.#extend();
  }

  /** The lease lasts until one commitment could find enough witnesses. The node is free once none ever can. */
  #extend(): void {
    const state = this.#state;
    if (state.kind !== "committed" || state.offers === undefined) return;
    const proofAtMs = (offer: Offer): number => {
      const times = this.#testimonyTimes(offer).toSorted((left, right) => left - right);
      return times[offer.commitment.witnessesNeeded - 1] ?? Infinity;
    };
    const untilMs = Math.max(state.untilMs, Math.min(...state.offers.map(proofAtMs)));
    if (untilMs === Infinity) this.#settle("free");
    else this.#state = { ...state, untilMs };
  }

  #testimonyTimes(offer: Offer): readonly number[] {
    return this.#witnessesOf(offer).map((witness) => this.#testimonyAtMs(offer, witness));
  }

  #testimonyAtMs(offer: Offer, witness: Witness): number {
    return Math.max(this.renewedUntilMs ?? -Infinity, this.#deferrals.get(testimonyKey(offer, witness)) ?? -Infinity);
  }

  /** I5 */
  #isInTime(offer: Offer, witness: Witness): boolean {
    return this.#nowMs < this.#testimonyAtMs(offer, witness);
  }

  #offersWith(commitmentIds: readonly string[]): readonly Offer[] {
    return this.offers.filter(({ commitment }) => commitmentIds.includes(commitment.id ?? ""));
  }

  #witnessesOf(offer: Offer): readonly Witness[] {
    return offer.witnesses.filter((witness) => !this.#ended.has(testimonyKey(offer, witness)));
  }

  /** The next write carries no commitment, so that a node without the API is not bound again. */
  #settle(kind: "free" | "lapsed"): void {
    this.#state = { kind };
    this.#inDoubt = { offer: undefined };
    this.#deferrals.clear();
  }
}

function committedAt(sentAtMs: number, offer: Offer): Committed {
  const untilMs = sentAtMs + offer.commitment.leaseMs;
  return { kind: "committed", untilMs, renewedUntilMs: untilMs, offers: [offer] };
}

function testimonyKey({ commitment }: Offer, witness: Witness): string {
  return `${commitment.id} ${runKey(witness)}`;
}

function runKey({ node, run }: Witness): string {
  return `${node} ${run}`;
}

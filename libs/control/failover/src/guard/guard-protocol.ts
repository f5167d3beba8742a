// All decisions of one guard (ADR 23). Its driver calls `tick` before every other method, and afterwards carries out `duty`
// and writes `permit`. Before the response to a release leaves, it saves `memory` for its successor, and either syncs it to
// disk or sends `deferralOf` that response. One write of the Lease is in flight at a time.
import { textLengthMax, type GuardRecord } from "../guard-record.ts";
import type { Permit } from "../permit.ts";
import type { Roster, Witness } from "../roster.ts";
import { guardTimeouts, guardTiming } from "../timing.ts";
import { CallPacer } from "./call-pacer.ts";
import type { GuardMemory } from "./guard-memory.ts";
import { Holder, type Duty } from "./holder.ts";
import { Ledger } from "./ledger.ts";
import type { Call, GuardRequest, GuardResponse } from "./messages.ts";
import { Survey, type KnockResult } from "./survey.ts";
import { blockedBy, offerOf, planTerms, starting, type Terms } from "./terms.ts";

export type { Duty };

interface GuardStart {
  readonly node: string;
  readonly leaseMs: number;
  readonly bootId: string;
  /** The machine's uptime, like every time here. */
  readonly nowMs: number;
  readonly newId: () => string;
  /** What the previous guard has left. */
  readonly permit: Permit | undefined;
  readonly memory: GuardMemory | undefined;
}

export interface MachineFacts {
  readonly port: number;
  readonly stopMs: number;
  /** Undefined until the kubelet has listed its pods. */
  readonly kept: readonly string[] | undefined;
  readonly fenced?: readonly string[] | undefined;
  /** The pods that would wait for this machine. */
  readonly local: readonly string[];
  /** Why the node could not keep a commitment. */
  readonly obstacle: string | undefined;
}

const intervalMs = { release: 1_000, stopped: 2_000, prune: 10_000 };
/** A guard that is stopping gives the API this long, and then requests its release too. */
const apiFirstMs = 1_500;
/** In a larger cluster one witness matters little. */
const farewellsMax = 32;
const localNamesMax = 3;
/** The permit's copy is not synced, so a power cut can take this many renewals from it. More may mean a disk of the past. */
const renewalsLostMax = 60;

export class GuardProtocol {
  readonly #start: GuardStart;
  readonly #holder: Holder;
  readonly #ledger: Ledger;
  readonly #survey: Survey;
  readonly #pacer: CallPacer;
  readonly #callMs: number;
  readonly #ledgerSinceMs: number;
  #nowMs: number;
  #roster: Roster | undefined;
  #listedSinceMs: number | undefined;
  #isGated: boolean;
  #epoch: string | undefined;
  /** The last renewal that was read or acknowledged. */
  #renewal: number;
  #hasReadLease = false;
  #stoppingSinceMs: number | undefined;
  #prunes = { count: 0, dueAtMs: 0 };

  constructor(start: GuardStart) {
    const { permit, bootId, newId, nowMs } = start;
    // Without the renewal, as in the file that 0.4.0 left, nothing shows that the memory is up to date.
    const memory = permit?.renewal === undefined ? undefined : start.memory;
    this.#start = start;
    this.#nowMs = nowMs;
    this.#callMs = guardTimeouts(start.leaseMs).callMs;
    const isSameBoot = permit?.bootId === bootId;
    this.#holder = new Holder(isSameBoot ? permit : undefined, memory, newId, nowMs);
    this.#ledgerSinceMs = (isSameBoot ? memory?.ledgerSinceMs : undefined) ?? nowMs;
    this.#ledger = new Ledger(memory, newId);
    this.#survey = new Survey(this.#callMs);
    this.#pacer = new CallPacer(this.#callMs);
    this.#isGated = permit?.isGated ?? true;
    this.#epoch = permit?.epoch;
    this.#renewal = permit?.renewal ?? 0;
  }

  get duty(): Duty {
    return this.#holder.duty;
  }

  get permit(): Permit {
    const { bootId } = this.#start;
    return { bootId, ...this.#holder.permit, epoch: this.#epoch, renewal: this.#renewal, isGated: this.#isGated };
  }

  get memory(): GuardMemory {
    const { run, released } = this.#ledger;
    const { offers, bond } = this.#holder;
    return { run, released, offers, ledgerSinceMs: this.#ledgerSinceMs, deferrals: bond.deferrals };
  }

  /** When `takeCalls` or `takeKnocks` may next return something. */
  get dueAtMs(): number {
    const neededAtMs = this.#holder.hasStoppedPods ? 0 : this.#releaseAtMs;
    return Math.min(this.#survey.dueAtMs, Math.max(neededAtMs, this.#pacer.dueAtMs));
  }

  /** An exit now would cost the node its fenced pods. */
  get isBound(): boolean {
    return this.#holder.bond.standing === "committed" || this.duty === "suspend";
  }

  get isListed(): boolean {
    return this.#roster?.witnesses.some(({ run }) => run === this.#ledger.run) === true;
  }

  tick(nowMs: number): void {
    this.#nowMs = nowMs;
    this.#holder.tick(nowMs);
  }

  follow(roster: Roster | undefined): void {
    const { node } = this.#start;
    const witnesses = roster?.witnesses ?? [];
    const others = witnesses.filter((witness) => witness.node !== node);
    this.#roster = roster;
    this.#listedSinceMs = this.isListed && others.length > 0 ? (this.#listedSinceMs ?? this.#nowMs) : undefined;
    if (witnesses.length > 0) this.#isGated = witnesses.some(({ isGated }) => isGated);
    this.#survey.follow(others, this.#ledger.run, this.#nowMs);
  }

  /** The Lease was read, as it is before the first write and after a failed one. */
  found(record: GuardRecord | undefined): void {
    const { renewal = 0, verdict, run = this.#ledger.run, released = [], callers = [] } = record ?? {};
    const isOfThePast = renewal < this.#renewal;
    if (!this.#hasReadLease) {
      const isMemoryCurrent = run === this.#ledger.run && renewal <= this.#renewal + renewalsLostMax;
      if (isMemoryCurrent) this.#ledger.add(released, this.#nowMs);
      else this.#ledger.endRun();
      for (const caller of callers) this.#survey.visitedBy(caller, this.#nowMs);
    }
    if (isOfThePast) this.#ledger.endRun();
    // Without a proof an operator may have moved the pods. A Lease that was deleted may have had a verdict.
    const mayHaveLostPods = verdict !== undefined || this.duty !== "none" || (record === undefined && isOfThePast);
    if (mayHaveLostPods) this.#epoch = this.#start.newId();
    if (verdict?.kind === "fenced" && !isOfThePast) this.endLease();
    this.#hasReadLease = true;
    this.#renewal = renewal;
  }

  /** Whether the next write should not wait for its turn. */
  hasNews(facts: MachineFacts): boolean {
    return this.#holder.differsFrom(offerOf(this.#terms(facts)));
  }

  /** @returns the record to write. It binds from now on. */
  compose(facts: MachineFacts): GuardRecord {
    const nowMs = this.#nowMs;
    const terms = this.#terms(facts);
    const offer = this.#holder.send(offerOf(terms), nowMs);
    const names = facts.local.slice(0, localNamesMax).map((name) => name.slice(0, textLengthMax));
    return {
      node: this.#start.node,
      run: this.#stoppingSinceMs === undefined ? this.#ledger.run : undefined,
      renewal: this.#renewal + 1,
      port: facts.port,
      commitment: offer?.commitment,
      obstacle: terms.kind === "obstacle" ? terms.reason.slice(0, textLengthMax) : undefined,
      released: this.#ledger.released,
      ledgerAgeMs: nowMs - this.#ledgerSinceMs,
      tokens: this.#ledger.tokens(nowMs),
      ports: this.#survey.ports,
      unreached: this.#survey.unreached(nowMs).map(({ node }) => node),
      callers: this.#survey.callers(nowMs),
      local: names.length === 0 ? undefined : { count: facts.local.length, names },
    };
  }

  /** The record that was composed last has been stored. */
  acknowledged(): void {
    this.#renewal += 1;
    this.#holder.acknowledged();
  }

  /** The pods are killed now, unless the node is free. */
  endLease(): void {
    this.#holder.tick(Infinity);
  }

  /** Later writes withdraw the commitment. @returns the calls to make before the guard exits */
  stop(): readonly Call[] {
    this.#stoppingSinceMs = this.#nowMs;
    const witnesses = this.#roster?.witnesses ?? this.#holder.offers.at(-1)?.witnesses ?? [];
    const others = witnesses.filter(({ node }) => node !== this.#start.node);
    return others.length > farewellsMax ? [] : this.#callsTo(others, { kind: "farewell" });
  }

  takeKnocks(): readonly Witness[] {
    return this.#survey.takeKnocks(this.#nowMs);
  }

  knocked(witness: Witness, result: KnockResult, sentAtMs: number): void {
    this.#survey.knocked(witness, result, sentAtMs);
  }

  /** @param hasSurvivors a process that was killed has not exited yet */
  takeCalls({ hasSurvivors }: { readonly hasSurvivors: boolean }): readonly Call[] {
    const holder = this.#holder;
    const paced = (witnesses: readonly Witness[], everyMs: number): readonly Witness[] =>
      this.#pacer.take(witnesses, { ownRun: this.#ledger.run, intervalMs: everyMs }, this.#nowMs);
    const calls = [...this.#callsTo(this.#survey.takeVisits(this.#nowMs), { kind: "visit" }), ...this.#pruningCalls()];
    if (this.#nowMs >= this.#releaseAtMs) {
      // A deferral is of no use to a guard that is about to exit.
      const byMs = this.#stoppingSinceMs === undefined ? this.#nowMs + this.#callMs : Infinity;
      return [...calls, ...this.#releaseCalls(paced(holder.bond.remainingWitnesses(byMs), intervalMs.release))];
    }
    if (!holder.hasStoppedPods) return calls;
    const tokens = holder.offers.flatMap(({ commitment }) => commitment.token ?? []);
    // The last offer may never have been stored, and may lack a witness of the one before.
    const byRun = new Map(holder.offers.flatMap((offer) => offer.witnesses).map((witness) => [witness.run, witness]));
    const witnesses = hasSurvivors ? [] : [...byRun.values()];
    return [...calls, ...this.#callsTo(paced(witnesses, intervalMs.stopped), { kind: "stopped", tokens })];
  }

  responded(call: Call, response: GuardResponse): void {
    const { witness, request, sentAtMs } = call;
    if (response.liveIds !== undefined) this.#ledger.prune(witness.node, response.liveIds, sentAtMs);
    if (request.kind === "visit") this.#survey.visited(call, response);
    if (request.kind !== "release" || response.run === undefined) return;
    if (response.run !== witness.run) this.#holder.bond.runsEnded([witness]);
    else if (response.isReleased === true) this.#holder.bond.released(witness, request.ids);
    else if (response.isDeferred === true) this.#holder.bond.deferred(witness, request.ids, sentAtMs);
  }

  /** @returns the response, and the calls that must end before it is sent */
  serve(caller: string, request: GuardRequest): { readonly response: GuardResponse; readonly first: readonly Call[] } {
    const [ledger, nowMs] = [this.#ledger, this.#nowMs];
    let first: readonly Call[] = [];
    if (request.kind === "visit") this.#survey.visitedBy(caller, nowMs);
    if (request.kind === "stopped") ledger.keepTokens(caller, request.tokens, nowMs);
    if (request.kind === "release" && request.run === ledger.run) {
      const releases = request.ids.map((id) => [caller, id] as const);
      ledger.add(releases, nowMs);
    }
    if (request.kind === "farewell") {
      this.#survey.leftBy(caller, nowMs);
      first = this.#releaseCalls(this.#holder.bond.remainingWitnesses().filter(({ node }) => node === caller));
    }
    const response = {
      node: this.#start.node,
      run: ledger.run,
      isReleased: request.kind === "release",
      isStopping: this.#stoppingSinceMs !== undefined,
      liveIds: this.#holder.liveIds,
    };
    return { response, first };
  }

  /** From then on the node needs a release, or the next deferral. */
  get #releaseAtMs(): number {
    const { standing, nextTestimonyAtMs } = this.#holder.bond;
    if (standing !== "committed") return Infinity;
    return Math.min(nextTestimonyAtMs - this.#callMs, (this.#stoppingSinceMs ?? Infinity) + apiFirstMs);
  }

  #terms({ kept, fenced, stopMs, obstacle }: MachineFacts): Terms {
    const { node, leaseMs } = this.#start;
    const roster = this.#roster;
    if (this.#stoppingSinceMs !== undefined)
      return blockedBy("triarch was stopped there, which leaves containers running");
    if (obstacle !== undefined) return blockedBy(obstacle);
    // After a restore, a roster without this run may be of a generation that the store has lost.
    if (roster === undefined || !this.isListed || kept === undefined) return starting;
    const isKnown = this.#nowMs - (this.#listedSinceMs ?? Infinity) > this.#callMs + guardTiming.renewMs;
    return planTerms({ node, roster, survey: this.#survey, leaseMs, stopMs, kept, fenced, isKnown }, this.#nowMs);
  }

  /** The nodes in the ledger are called in turn, to learn which releases no longer matter. */
  #pruningCalls(): readonly Call[] {
    const { count, dueAtMs } = this.#prunes;
    if (this.#nowMs < dueAtMs) return [];
    this.#prunes = { count: count + 1, dueAtMs: this.#nowMs + intervalMs.prune };
    const owners = new Set(this.#ledger.released.map(([node]) => node));
    const witnesses = (this.#roster?.witnesses ?? []).filter(({ node }) => owners.has(node));
    const next = witnesses[count % witnesses.length];
    return next === undefined ? [] : this.#callsTo([next], { kind: "hello" });
  }

  #releaseCalls(witnesses: readonly Witness[]): readonly Call[] {
    if (witnesses.length === 0) return [];
    const ids = this.#holder.giveUp();
    return witnesses.flatMap((witness) => this.#callsTo([witness], { kind: "release", run: witness.run, ids }));
  }

  #callsTo(witnesses: readonly Witness[], request: GuardRequest): readonly Call[] {
    return witnesses.map((witness) => ({ witness, request, sentAtMs: this.#nowMs }));
  }
}

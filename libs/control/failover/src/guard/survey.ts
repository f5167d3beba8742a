// What a guard knows of its neighbours: the next few in the order of their runs. It knocks at
// their ports often, which is cheap, and visits them over TLS now and then, and while one does not respond.
import { BoundedMap } from "@triarch/base";
import type { PortState } from "../guard-record.ts";
import type { Witness } from "../roster.ts";
import { ringAfter } from "./call-pacer.ts";
import type { Call, GuardResponse } from "./messages.ts";

export type KnockResult = "open" | "refused" | "silent" | "failed";

interface Neighbour {
  readonly witness: Witness;
  port: PortState | undefined;
  hasResponded: boolean;
  /** Since when a visit has been awaited. */
  doubtedSinceMs: number | undefined;
  respondedAtMs: number;
  knockAtMs: number;
  visitAtMs: number;
}

export const neighboursMax = 6;
const knockIntervalMs = 5_000;
const visitIntervalMs = { passed: 60_000, doubted: 2_000 };
/** A caller is forgotten when it has missed a visit. */
const callerLifeMs = 90_000;
const callersMax = 2 * neighboursMax;
/** By then the roster lacks a guard that has said farewell, or the visits have failed. */
const farewellMs = 30_000;

export class Survey {
  /** How long a visit may take. */
  readonly #patienceMs: number;
  #neighbours = new Map<string, Neighbour>();
  /** By node: the time of its last visit, and of its farewell. */
  readonly #callers = new BoundedMap<string, number>(callersMax);
  readonly #farewells = new Map<string, number>();

  constructor(patienceMs: number) {
    this.#patienceMs = patienceMs;
  }

  /** @param others the roster without this guard */
  follow(others: readonly Witness[], ownRun: string, nowMs: number): void {
    const ring = ringAfter(ownRun, others);
    const neighbours = ring.slice(0, neighboursMax).map((witness) => this.#neighbourAt(witness) ?? met(witness, nowMs));
    this.#neighbours = new Map(neighbours.map((neighbour) => [neighbour.witness.node, neighbour]));
    for (const name of this.#farewells.keys())
      if (!others.some(({ node }) => node === name)) this.#farewells.delete(name);
  }

  get size(): number {
    return this.#neighbours.size;
  }

  /** When a knock or a visit is due next. */
  get dueAtMs(): number {
    return Math.min(...this.#all.flatMap(({ knockAtMs, visitAtMs }) => [knockAtMs, visitAtMs]));
  }

  get ports(): Readonly<Record<string, PortState>> {
    return Object.fromEntries(this.#all.flatMap(({ witness, port }) => (port ? [[witness.node, port]] : [])));
  }

  unreached(nowMs: number): readonly Witness[] {
    const overdue = this.#all.filter(({ doubtedSinceMs = nowMs }) => nowMs - doubtedSinceMs > this.#patienceMs);
    return overdue.map(({ witness }) => witness);
  }

  /** The nodes that might not release this one in an outage. */
  unreliable(nowMs: number): readonly string[] {
    const unmet = this.#all.filter(({ hasResponded }) => !hasResponded).map(({ witness }) => witness);
    const leaving = [...this.#farewells].filter(([, atMs]) => nowMs - atMs < farewellMs).map(([node]) => node);
    return [...new Set([...[...unmet, ...this.unreached(nowMs)].map(({ node }) => node), ...leaving])].sort();
  }

  callers(nowMs: number): readonly string[] {
    return [...this.#callers].filter(([, atMs]) => nowMs - atMs < callerLifeMs).map(([node]) => node);
  }

  visitedBy(node: string, nowMs: number): void {
    this.#callers.setNewest(node, nowMs);
  }

  leftBy(node: string, nowMs: number): void {
    this.#farewells.set(node, nowMs);
    const neighbour = this.#neighbours.get(node);
    if (neighbour !== undefined) doubt(neighbour, nowMs);
  }

  takeKnocks(nowMs: number): readonly Witness[] {
    const due = this.#all.filter(({ knockAtMs }) => knockAtMs <= nowMs);
    for (const neighbour of due) neighbour.knockAtMs = nowMs + knockIntervalMs;
    return due.map(({ witness }) => witness);
  }

  knocked(witness: Witness, result: KnockResult, sentAtMs: number): void {
    const neighbour = this.#neighbourAt(witness);
    if (neighbour === undefined || result === "failed" || sentAtMs < neighbour.respondedAtMs) return;
    if (result !== "open") doubt(neighbour, sentAtMs);
    if (result === "silent") {
      neighbour.port = neighbour.port === "open" ? "gone" : (neighbour.port ?? "silent");
    } else {
      neighbour.port = result;
      neighbour.respondedAtMs = sentAtMs;
    }
  }

  takeVisits(nowMs: number): readonly Witness[] {
    const due = this.#all.filter(({ visitAtMs }) => visitAtMs <= nowMs);
    for (const neighbour of due) {
      neighbour.doubtedSinceMs ??= nowMs;
      neighbour.visitAtMs = nowMs + visitIntervalMs.doubted;
    }
    return due.map(({ witness }) => witness);
  }

  visited({ witness, sentAtMs }: Call, { isStopping }: GuardResponse): void {
    const neighbour = this.#neighbourAt(witness);
    if (neighbour === undefined || isStopping === true) return;
    if (sentAtMs > (this.#farewells.get(witness.node) ?? Infinity)) this.#farewells.delete(witness.node);
    this.knocked(witness, "open", sentAtMs);
    neighbour.hasResponded = true;
    neighbour.doubtedSinceMs = undefined;
    neighbour.visitAtMs = sentAtMs + visitIntervalMs.passed;
  }

  get #all(): readonly Neighbour[] {
    return [...this.#neighbours.values()];
  }

  /** What was found at another address, or of an earlier entry of the roster, does not count. */
  #neighbourAt({ node, address, port, since }: Witness): Neighbour | undefined {
    const neighbour = this.#neighbours.get(node);
    const known = neighbour?.witness;
    return known?.address === address && known.port === port && known.since === since ? neighbour : undefined;
  }
}

function met(witness: Witness, nowMs: number): Neighbour {
  return {
    witness,
    port: undefined,
    hasResponded: false,
    doubtedSinceMs: undefined,
    respondedAtMs: -Infinity,
    knockAtMs: nowMs,
    visitAtMs: nowMs,
  };
}

function doubt(neighbour: Neighbour, sinceMs: number): void {
  if (neighbour.doubtedSinceMs === undefined) neighbour.visitAtMs = sinceMs;
  neighbour.doubtedSinceMs ??= sinceMs;
}

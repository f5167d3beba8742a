// Reaches the verdict on a guard that has gone silent, and stores it in that guard's Lease. The write is conditional, so a
// guard that returns first prevents it.
import { guardNamespace, rosterName, type ConfigMap, type Lease, type Node } from "@triarch/apimachinery";
import { type Lister, resourceRefs } from "@triarch/client";
import {
  expiryMsOf,
  guardLabel,
  guardRecordOf,
  planVerdict,
  rosterOf,
  withGuardRecord,
  type Commitment,
  type GuardRecord,
  type Verdict,
  type VerdictPlan,
} from "@triarch/failover";
import { nameOf } from "@triarch/reconcile";
import type { ControllerContext } from "../controller.ts";
import { ignore } from "../toolkit/errors.ts";
import { guardKey, hasOwnKernel, keyText, type NodeSilence } from "./node-silence.ts";

export type FencingState =
  | { readonly kind: "pending" }
  | { readonly kind: "fenced"; readonly commitment: Commitment | undefined }
  | { readonly kind: "noProof"; readonly reason: string };

interface Hearing {
  /** Of the Lease that it is about. */
  readonly version: string | undefined;
  readonly sinceMs: number;
  readonly atExpiry: ReadonlyMap<string, GuardRecord>;
}

export class Fencing {
  readonly #context: ControllerContext;
  readonly #silence: NodeSilence;
  readonly #leases: Lister<Lease>;
  readonly #rosters: Lister<ConfigMap>;
  readonly #hearings = new Map<string, Hearing>();

  constructor(context: ControllerContext, silence: NodeSilence) {
    this.#context = context;
    this.#silence = silence;
    this.#leases = context.informers.get<Lease>(resourceRefs.leases).lister;
    this.#rosters = context.informers.named<ConfigMap>(resourceRefs.configMaps, rosterName).lister;
  }

  async advance(node: Node): Promise<FencingState> {
    const name = nameOf(node);
    const lease = this.#leases.get(keyText(guardKey(name)));
    const record = guardRecordOf(lease);
    if (lease === undefined || record === undefined) return { kind: "noProof", reason: "the node runs no guard" };
    const { commitment, verdict: stored } = record;
    if (this.isFenced(name)) return { kind: "fenced", commitment };
    if (stored?.kind === "fenced") return { kind: "noProof", reason: "the node runs no guard" };
    if (record.run === undefined) return { kind: "noProof", reason: record.obstacle ?? "its guard has stopped" };
    if (this.#silence.ofGuard(name) < expiryMsOf(record)) {
      this.#hearings.delete(name);
      return stored ?? { kind: "pending" };
    }
    const plan = await this.#plan(node, lease, record);
    switch (plan.kind) {
      case "pending":
        return { kind: "pending" };
      case "fenced":
        await this.#store(lease, record, { kind: "fenced", kubeletRenewTime: this.#silence.kubeletRenewTime(name) });
        return { kind: "fenced", commitment };
      default: {
        const verdict = { kind: "noProof", reason: plan.reason } as const;
        if (plan.kind === "noProof" && stored === undefined) await this.#store(lease, record, verdict);
        return verdict;
      }
    }
  }

  isFenced(name: string): boolean {
    return this.#holds(name, this.#leases.get(keyText(guardKey(name))));
  }

  /** Past the cache. */
  async isStillFenced(name: string): Promise<boolean> {
    const lease = await this.#context.client.get<Lease>(resourceRefs.leases, guardKey(name)).catch(ignore(404));
    return this.#holds(name, lease);
  }

  forget(name: string): void {
    this.#hearings.delete(name);
  }

  /** Only a guard removes a verdict, and a node may return without one. */
  #holds(name: string, lease: Lease | undefined): boolean {
    const { verdict } = guardRecordOf(lease) ?? {};
    return verdict?.kind === "fenced" && verdict.kubeletRenewTime === this.#silence.kubeletRenewTime(name);
  }

  async #plan(node: Node, lease: Lease, record: GuardRecord): Promise<VerdictPlan> {
    const { atExpiry, sinceMs } = await this.#hearing(record.node, lease.metadata?.resourceVersion);
    return planVerdict(record, {
      atExpiry,
      roster: rosterOf(this.#rosters.get(`${guardNamespace}/${rosterName}`)),
      current: (witness) => guardRecordOf(this.#leases.get(keyText(guardKey(witness)))),
      hearingMs: this.#context.clock.monotonicMs() - sinceMs,
      hasOwnKernel: hasOwnKernel(node),
      silentMs: { guard: this.#silence.ofGuard(record.node), machine: this.#silence.ofMachine(record.node) },
    });
  }

  async #store(lease: Lease, record: GuardRecord, verdict: Verdict): Promise<void> {
    await this.#context.client.update<Lease>(resourceRefs.leases, withGuardRecord(lease, { ...record, verdict }));
    this.#context.logger.warn({ node: record.node, ...verdict }, "reached a verdict on a silent node");
  }

  async #hearing(node: string, version: string | undefined): Promise<Hearing> {
    const { client, clock } = this.#context;
    const known = this.#hearings.get(node);
    if (known !== undefined && known.version === version) return known;
    const { items } = await client.list<Lease>(resourceRefs.leases, {
      namespace: guardNamespace,
      labelSelector: guardLabel,
    });
    const records = items.flatMap((item) => guardRecordOf(item) ?? []);
    const hearing = {
      version,
      sinceMs: clock.monotonicMs(),
      atExpiry: new Map(records.map((record) => [record.node, record])),
    };
    this.#hearings.set(node, hearing);
    return hearing;
  }
}

// Reaches the verdict on a guard that has gone silent, and stores it in that guard's Lease. The write is conditional, so a
// guard that returns first prevents it.
import { guardNamespace, rosterName, type ConfigMap, type Lease } from "@triarch/apimachinery";
import { resourceRefs } from "@triarch/client";
import {
  guardLabel,
  guardRecordOf,
  guardTiming,
  judgeTestimony,
  leaseMsOf,
  rosterOf,
  withGuardRecord,
  type GuardRecord,
  type Verdict,
} from "@triarch/failover";
import type { Lister } from "@triarch/informer";
import type { ControllerContext } from "../controller.ts";
import { ignore } from "../toolkit/errors.ts";
import { guardKey, keyText, type NodeSilence } from "./node-silence.ts";

export type FencingState =
  | { readonly kind: "pending" }
  | { readonly kind: "fenced"; readonly kept: readonly string[] }
  | { readonly kind: "noProof"; readonly reason: string };

interface Hearing {
  /** Of the Lease that it is about. */
  readonly version: string | undefined;
  readonly sinceMs: number;
  readonly atExpiry: ReadonlyMap<string, GuardRecord>;
}

/** For the witnesses' renewals. */
const hearingMsMax = 15_000;
const noProof = (reason: string): Verdict => ({ kind: "noProof", reason });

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

  async advance(name: string): Promise<FencingState> {
    const lease = this.#leases.get(keyText(guardKey(name)));
    const record = guardRecordOf(lease);
    if (lease === undefined || record === undefined) return { kind: "noProof", reason: "the node runs no guard" };
    if (this.isFenced(name)) return { kind: "fenced", kept: record.commitment?.kept ?? [] };
    if (record.verdict?.kind === "fenced") return { kind: "noProof", reason: "the node runs no guard" };
    if (record.verdict !== undefined) return record.verdict;
    if (record.run === undefined) return { kind: "noProof", reason: record.obstacle ?? "its guard has stopped" };
    const { leaseMs, stopMs } = record.commitment ?? { leaseMs: leaseMsOf(0), stopMs: guardTiming.stopMs };
    if (this.#silence.ofGuard(name) < leaseMs + stopMs) {
      this.#hearings.delete(name);
      return { kind: "pending" };
    }
    const verdict = await this.#judge(name, lease, record);
    if (verdict === undefined) return { kind: "pending" };
    await this.#context.client.update<Lease>(resourceRefs.leases, withGuardRecord(lease, { ...record, verdict }));
    this.#context.logger.warn({ node: name, ...verdict }, "reached a verdict on a silent node");
    return verdict.kind === "fenced" ? { kind: "fenced", kept: record.commitment?.kept ?? [] } : verdict;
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

  async #judge(node: string, lease: Lease, { commitment, obstacle }: GuardRecord): Promise<Verdict | undefined> {
    if (commitment === undefined) return noProof(obstacle ?? "its guard was starting");
    if (this.#silence.hasOutlivedGuard(node))
      return noProof("the machine still responded after its guard had gone silent");
    const { atExpiry, sinceMs } = await this.#hearing(node, lease.metadata?.resourceVersion);
    const result = judgeTestimony({
      node,
      commitment,
      atExpiry,
      roster: rosterOf(this.#rosters.get(`${guardNamespace}/${rosterName}`)),
      current: (witness) => guardRecordOf(this.#leases.get(keyText(guardKey(witness)))),
    });
    if (result === "proven") return { kind: "fenced", kubeletRenewTime: this.#silence.kubeletRenewTime(node) };
    if (result === "pending" && this.#context.clock.monotonicMs() - sinceMs < hearingMsMax) return undefined;
    return noProof("other nodes may have allowed it to keep its pods");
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

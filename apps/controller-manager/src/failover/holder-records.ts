// The holder records as the controllers see them, and their release (ADR 23).
import { guardNamespace, type Lease, type Node } from "@triarch/apimachinery";
import { resourceRefs } from "@triarch/client";
import {
  holderLease,
  holderLeaseKey,
  holderRecordOf,
  isEmpty,
  isOfNode,
  type HeldPod,
  type HolderRecord,
} from "@triarch/failover";
import { nameOf } from "@triarch/reconcile";
import type { ControllerContext } from "../controller.ts";
import { ignore } from "../toolkit/errors.ts";

export interface CachedRecord {
  readonly record: HolderRecord;
  readonly lease: Lease;
}

export class HolderRecords {
  readonly #context: ControllerContext;
  readonly #leasesOf: (node: string) => readonly Lease[];

  constructor(context: ControllerContext) {
    this.#context = context;
    this.#leasesOf = context.informers.index<Lease>(resourceRefs.leases, "holder", (lease) => {
      const record = lease.metadata?.namespace === guardNamespace ? holderRecordOf(lease) : undefined;
      return record === undefined ? [] : [record.node];
    });
  }

  /** Of every machine that has had this name. */
  named(node: string): readonly CachedRecord[] {
    return this.#leasesOf(node).flatMap((lease) => {
      const record = holderRecordOf(lease);
      return record === undefined ? [] : [{ record, lease }];
    });
  }

  of(node: Node): readonly CachedRecord[] {
    return this.named(nameOf(node)).filter(({ record }) => isOfNode(record, node));
  }

  /** It fails with 409 if the kubelet has reported since the record was cached. */
  async release({ record, lease }: CachedRecord, pods: readonly HeldPod[]): Promise<void> {
    const rest = { ...record, pods: record.pods.filter((pod) => !pods.includes(pod)) };
    if (isEmpty(rest)) return this.delete({ record, lease });
    await this.#context.client.update<Lease>(resourceRefs.leases, holderLease(rest, lease));
  }

  /** As `release`, for every pod and for those that are unknown. */
  async delete({ record, lease }: CachedRecord): Promise<void> {
    const preconditions = { resourceVersion: lease.metadata?.resourceVersion ?? "" };
    await this.#context.client
      .delete(resourceRefs.leases, holderLeaseKey(record.id), { preconditions })
      .catch(ignore(404));
  }
}

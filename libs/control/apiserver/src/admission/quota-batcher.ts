// Charges a namespace's quotas in batches. Requests that arrive while a batch is being charged form the next batch,
// which needs one write per quota regardless of its size.
import { charge, type Charged, type ResourceInfo, trackUpdate } from "@triarch/api";
import { childOf, deepCopy, type JsonObject, type ResourceQuota, typed } from "@triarch/apimachinery";
import type { Clock } from "@triarch/base";
import { type Change, type EncodedObject, type ResourceStore, StorageError } from "@triarch/api-storage";

export interface QuotaRequest {
  readonly charged: Charged;
  /** The request is checked but not charged. */
  readonly dryRun: boolean;
  /** @param why the text after `… is forbidden: ` */
  readonly rejection: (why: string) => Error;
}

interface PendingRequest extends QuotaRequest {
  /** Takes an error if the request was rejected or could not be charged. Only the first call has an effect. */
  readonly settle: (error?: Error) => void;
}

/** Quotas by name, updated as requests are charged. */
type States = Map<string, ResourceQuota>;
const manager = "kube-apiserver";

export class QuotaBatcher {
  readonly #store: ResourceStore;
  readonly #clock: Clock;
  readonly #quotas: ResourceInfo;
  /** Queued requests by namespace, present while a batch is running. Bounded by the requests in flight. */
  readonly #waiting = new Map<string, PendingRequest[]>();

  constructor(store: ResourceStore, clock: Clock, quotas: ResourceInfo) {
    this.#store = store;
    this.#clock = clock;
    this.#quotas = quotas;
  }

  /** Resolves once every quota of the namespace has been charged. @throws the rejection error, or a StorageError */
  charge(namespace: string, request: QuotaRequest): Promise<void> {
    return new Promise((resolve, reject) => {
      const settle = (error?: Error): void => {
        if (error === undefined) resolve();
        else reject(error);
      };
      const waiting = this.#waiting.get(namespace);
      if (waiting !== undefined) waiting.push({ ...request, settle });
      else void this.#runBatches(namespace, [{ ...request, settle }]);
    });
  }

  async #runBatches(namespace: string, first: readonly PendingRequest[]): Promise<void> {
    for (let batch = first; batch.length > 0;) {
      const next: PendingRequest[] = [];
      this.#waiting.set(namespace, next);
      try {
        for (const request of await this.#chargeBatch(namespace, batch)) request.settle();
      } catch (thrown) {
        const error = thrown instanceof Error ? thrown : new Error(String(thrown));
        for (const request of batch) request.settle(error);
      }
      batch = next;
    }
    this.#waiting.delete(namespace);
  }

  /** @returns the requests that were not rejected */
  async #chargeBatch(namespace: string, batch: readonly PendingRequest[]): Promise<readonly PendingRequest[]> {
    const known = await this.#store.list(this.#quotas, { namespace, resourceVersion: "0" });
    const concerned = known.items.filter((item) =>
      batch.some(({ charged }) => charge(typed(item.object()), charged) !== undefined),
    );
    let left = batch;
    if (concerned.length > 1) {
      // Check all quotas before charging any, because only the controller could release a partial charge.
      const { items } = await this.#store.list(this.#quotas, { namespace });
      left = settleRejected(left, chargeAll(statesOf(items), left));
    }
    for (const { name } of concerned) left = settleRejected(left, await this.#write({ namespace, name }, left));
    return left;
  }

  /** @returns the rejected requests, with the reasons */
  async #write(
    key: { readonly namespace: string; readonly name: string },
    requests: readonly PendingRequest[],
  ): Promise<ReadonlyMap<PendingRequest, string>> {
    let rejected: ReadonlyMap<PendingRequest, string> = new Map();
    // A decision based on stale state is repeated: its write conflicts, and if there is no write the state is reread.
    const decide = (current: EncodedObject | undefined): Change => {
      if (current === undefined) return { kind: "none" };
      const states = statesOf([current]);
      rejected = chargeAll(states, requests);
      const old = current.object();
      const used = states.get(key.name)?.status?.used;
      return used === typed<ResourceQuota>(old).status?.used ? { kind: "none" } : this.#put(old, { ...used });
    };
    try {
      await this.#store.update(this.#quotas, key, decide);
    } catch (error) {
      // A deleted quota imposes no limit.
      if (!(error instanceof StorageError) || error.failure.code !== "notFound") throw error;
      return new Map();
    }
    return rejected;
  }

  #put(old: JsonObject, used: JsonObject): Change {
    const object = deepCopy(old);
    childOf(object, "status")["used"] = deepCopy(used);
    trackUpdate({ resource: this.#quotas, subresource: "status", manager, nowMs: this.#clock.nowMs() }, object, old);
    return { kind: "put", object };
  }
}

function statesOf(items: readonly EncodedObject[]): States {
  return new Map(items.map((item) => [item.name, typed(item.object())]));
}

/** Charges the requests in order, each to all quotas or to none. */
function chargeAll(states: States, requests: readonly PendingRequest[]): ReadonlyMap<PendingRequest, string> {
  const rejected = new Map<PendingRequest, string>();
  for (const request of requests) {
    const why = chargeOne(states, request);
    if (why !== undefined) rejected.set(request, why);
  }
  return rejected;
}

function chargeOne(states: States, { charged, dryRun }: QuotaRequest): string | undefined {
  const next: States = new Map();
  for (const [name, quota] of states) {
    const result = charge(quota, charged);
    if (result === undefined) continue;
    if ("rejection" in result) return result.rejection;
    next.set(name, { ...quota, status: { ...quota.status, used: result.used } });
  }
  if (!dryRun) for (const [name, quota] of next) states.set(name, quota);
  return undefined;
}

function settleRejected(
  requests: readonly PendingRequest[],
  rejected: ReadonlyMap<PendingRequest, string>,
): readonly PendingRequest[] {
  for (const [request, why] of rejected) request.settle(request.rejection(why));
  return requests.filter((request) => !rejected.has(request));
}

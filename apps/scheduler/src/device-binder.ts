// Stores the allocations and reservations of a pod's ResourceClaims before the pod is bound.
// Invariant: a pod is bound only after the watch has shown its new allocations, and with them every earlier one, and
// none of their devices is allocated twice. That holds even if a write of an earlier leader arrives late.
import { isDeepStrictEqual } from "node:util";
import { type AllocationResult, type Pod, timeText } from "@triarch/apimachinery";
import type { Clock, Rng } from "@triarch/base";
import { ApiError, type KubeClient, objectKey, resourceRefs, type SharedInformer, splitKey } from "@triarch/client";
import {
  bindingProgress,
  type Claim,
  claimFinalizer,
  type DeviceInventory,
  extendedClaimAnnotation,
  isExtendedClaim,
  isReservedForPod,
  podConsumer,
} from "@triarch/device-allocation";
import type { DeviceBinding } from "@triarch/scheduling";
import { hadNoEffect, identityOf, isSuperseded } from "./pod-writer.ts";

const claimRef = resourceRefs.resourceClaims;
/** The waits before a claim is read again, after a conflict or a write whose outcome is unknown. */
const rewriteDelaysMs = [0, 10, 100, 400, 1_000, 2_000, 4_000, 8_000, 8_000];
/** How long the watch may take to show a write, and how often that is checked if no claim changes. */
const watchTimeoutMs = 60_000;
const watchPollMs = 200;
/** A generated name has at most 63 characters, of which the last five are random. */
const namePrefixMax = 58;
const nameAlphabet = "bcdfghjklmnpqrstvwxz2456789";

/** Resolves after the delay, or as soon as `until` does. */
export type Sleep = (delayMs: number, until?: Promise<void>) => Promise<void>;

export interface DeviceBinderOptions {
  readonly client: KubeClient;
  readonly inventory: DeviceInventory;
  readonly claims: SharedInformer<Claim>;
  readonly clock: Clock;
  readonly rng: Rng;
  readonly signal: AbortSignal;
  /** Called with the key of a claim whose allocation is no longer assumed. */
  readonly onSettled: (key: string) => void;
}

/** An attempt that cannot succeed with the claims as they are now. */
class ClaimChangedError extends Error {
  override readonly name = "ClaimChangedError";
}

export class DeviceBinder {
  readonly #options: DeviceBinderOptions;
  /** The last write of each claim that is being written. Pods that share a claim take turns instead of conflicting. */
  readonly #turns = new Map<string, Promise<Claim | undefined>>();
  #nextChange: PromiseWithResolvers<void> | undefined;

  constructor(options: DeviceBinderOptions) {
    this.#options = options;
    options.claims.onChange(() => {
      this.#nextChange?.resolve();
      this.#nextChange = undefined;
    });
  }

  /**
   * The new allocations count in the inventory as soon as this is called.
   * @returns the claims as they were stored
   */
  async reserve(pod: Pod, planned: readonly DeviceBinding[], sleep: Sleep): Promise<Claim[]> {
    const { inventory, onSettled } = this.#options;
    const bindings = planned.map((binding) =>
      binding.mappings ? { ...binding, claim: this.#extendedClaim(pod, binding.claim) } : binding,
    );
    const fresh = bindings.filter(({ allocation }) => allocation !== undefined);
    for (const { claim, allocation } of fresh) inventory.assume(objectKey(claim), allocation);
    const stored: Claim[] = [];
    let isShown: boolean;
    try {
      for (const binding of bindings)
        stored.push(await this.#inTurn(binding.claim, (latest) => this.#store(pod, binding, latest, sleep)));
    } finally {
      isShown = fresh.length === 0 || (await this.#untilShown(stored, sleep));
      for (const { claim } of fresh) inventory.assume(objectKey(claim), undefined);
      for (const { claim } of fresh) onSettled(objectKey(claim));
    }
    if (!isShown) throw new Error("the watch of resourceclaims did not show the allocation in time");
    const contested = fresh.map(({ claim }) => objectKey(claim)).find((key) => inventory.isOvercommitted(key));
    if (contested !== undefined)
      throw new Error(`a device of resource claim ${contested} is allocated to another claim`);
    await this.#recordExtendedClaim(
      pod,
      bindings.find(({ mappings }) => mappings !== undefined),
    );
    return stored;
  }

  /**
   * Whether the drivers have met the claims' binding conditions.
   * @throws Error if that can no longer happen
   */
  isAttached(stored: readonly Claim[], timeoutMs: number): boolean {
    const { inventory, clock } = this.#options;
    const waiting = stored.filter((written) => {
      const key = objectKey(written);
      const claim = inventory.claim(key);
      if (claim === undefined || !isSameAllocation(claim.status?.allocation, written.status?.allocation)) {
        throw new Error(`claim ${key} got deallocated in the meantime`);
      }
      const progress = bindingProgress(claim, { nowMs: clock.nowMs(), timeoutMs });
      if (progress.kind === "failed") throw new Error(progress.message);
      return progress.kind === "waiting";
    });
    return waiting.length === 0;
  }

  /** Ends the pending pod's reservation. A claim without other consumers is deallocated, and one for extended resources deleted. */
  async release(pod: Pod, claim: Claim): Promise<void> {
    const { allocation, reservedFor = [] } = claim.status ?? {};
    const others = reservedFor.filter(({ uid }) => uid !== pod.metadata?.uid);
    try {
      if (others.length > 0) return void (await this.#patch(claim, {}, { reservedFor: others }));
      if (allocation !== undefined)
        await this.#patch(claim, {}, { allocation: null, reservedFor: null, devices: null });
      if (!isExtendedClaim(claim)) return;
      const preconditions = { uid: claim.metadata?.uid ?? "" };
      await this.#options.client.delete(claimRef, splitKey(objectKey(claim)), { preconditions });
    } catch (error) {
      // The change requeues the pod.
      if (!isSuperseded(error)) throw error;
    }
  }

  async #inTurn(cached: Claim, write: (latest: Claim) => Promise<Claim>): Promise<Claim> {
    const key = objectKey(cached);
    const before = this.#turns.get(key) ?? Promise.resolve(undefined);
    const writing = before.then((written) =>
      write(written !== undefined && versionOf(written) > versionOf(cached) ? written : cached),
    );
    const turn = writing.catch(() => undefined);
    this.#turns.set(key, turn);
    await turn;
    if (this.#turns.get(key) === turn) this.#turns.delete(key);
    return writing;
  }

  /** Every write is conditional on the claim's version, so it can be repeated after reading the claim again. */
  async #store(pod: Pod, binding: DeviceBinding, latest: Claim, sleep: Sleep): Promise<Claim> {
    const { client, signal } = this.#options;
    for (let retries = 0; ; retries += 1) {
      try {
        const key = splitKey(objectKey(binding.claim));
        const isNew = binding.mappings !== undefined;
        const claim = isNew
          ? await this.#create(binding.claim)
          : retries === 0
            ? latest
            : await client.get<Claim>(claimRef, key);
        return await this.#write(pod, binding, claim);
      } catch (error) {
        const isConflict = error instanceof ApiError && error.code === 409;
        const isFinal = error instanceof ClaimChangedError || (retries === 0 && !isConflict && hadNoEffect(error));
        const delayMs = rewriteDelaysMs[retries];
        if (isFinal || delayMs === undefined || signal.aborted || (error instanceof ApiError && error.code === 404))
          throw error;
        await sleep(delayMs);
      }
    }
  }

  async #create(claim: Claim): Promise<Claim> {
    const { client } = this.#options;
    try {
      return await client.create(claimRef, claim);
    } catch (error) {
      if (!(error instanceof ApiError && error.reason === "AlreadyExists")) throw error;
      return client.get<Claim>(claimRef, splitKey(objectKey(claim)));
    }
  }

  async #write(pod: Pod, { claim: planned, allocation }: DeviceBinding, current: Claim): Promise<Claim> {
    const changed = (how: string): Error =>
      new ClaimChangedError(`claim ${objectKey(planned)} got ${how} in the meantime`);
    const { uid, deletionTimestamp, finalizers = [] } = current.metadata ?? {};
    if (deletionTimestamp !== undefined || (planned.metadata?.uid ?? uid) !== uid) throw changed("deleted");
    const reservedFor = [...(current.status?.reservedFor ?? []), podConsumer(pod)];
    if (current.status?.allocation !== undefined) {
      if (!isSameAllocation(current.status.allocation, allocation ?? planned.status?.allocation))
        throw changed("allocated elsewhere");
      return isReservedForPod(current, pod) ? current : this.#patch(current, {}, { reservedFor });
    }
    if (allocation === undefined) throw changed("deallocated");
    const guarded = finalizers.includes(claimFinalizer)
      ? current
      : await this.#patch(current, { finalizers: [...finalizers, claimFinalizer] });
    const allocationTimestamp = timeText(this.#options.clock.nowMs());
    return this.#patch(guarded, {}, { allocation: { ...allocation, allocationTimestamp }, reservedFor });
  }

  #patch(claim: Claim, metadata: object, status?: object): Promise<Claim> {
    const patch = { metadata: { ...metadata, resourceVersion: claim.metadata?.resourceVersion }, status };
    const options = { type: "merge", ...(status && { subresource: "status" }) } as const;
    return this.#options.client.patch<Claim>(claimRef, splitKey(objectKey(claim)), patch, options);
  }

  /** @returns whether the watch has passed the versions of the claims */
  async #untilShown(stored: readonly Claim[], sleep: Sleep): Promise<boolean> {
    const { claims, clock, signal } = this.#options;
    const deadlineMs = clock.monotonicMs() + watchTimeoutMs;
    while (stored.some((claim) => versionOf(claim) > BigInt(claims.resourceVersion ?? 0))) {
      if (signal.aborted || clock.monotonicMs() >= deadlineMs) return false;
      await sleep(watchPollMs, (this.#nextChange ??= Promise.withResolvers()).promise);
    }
    return true;
  }

  /** The name is chosen here, so that a create whose outcome is unknown can be repeated. */
  #extendedClaim(pod: Pod, { spec }: Claim): Claim {
    const { namespace, name, uid } = identityOf(pod);
    const generateName = `${name}-extended-resources-`;
    const suffix = Array.from({ length: 5 }, () => nameAlphabet[this.#options.rng.int(nameAlphabet.length)]).join("");
    const metadata = {
      namespace,
      generateName,
      name: generateName.slice(0, namePrefixMax) + suffix,
      annotations: { [extendedClaimAnnotation]: "true" },
      ownerReferences: [{ apiVersion: "v1", kind: "Pod", name, uid, controller: true }],
      finalizers: [claimFinalizer],
    };
    return { metadata, spec: spec ?? {} };
  }

  /** Tells the kubelet which container gets which devices. */
  async #recordExtendedClaim(pod: Pod, binding: DeviceBinding | undefined): Promise<void> {
    if (binding === undefined && pod.status?.extendedResourceClaimStatus === undefined) return;
    const extendedResourceClaimStatus =
      binding === undefined
        ? null
        : { resourceClaimName: binding.claim.metadata?.name, requestMappings: binding.mappings };
    const patch = { metadata: { uid: pod.metadata?.uid }, status: { extendedResourceClaimStatus } };
    await this.#options.client.patch(resourceRefs.pods, identityOf(pod), patch, {
      type: "merge",
      subresource: "status",
    });
  }
}

function versionOf({ metadata }: Claim): bigint {
  return BigInt(metadata?.resourceVersion ?? 0);
}

function isSameAllocation(left: AllocationResult | undefined, right: AllocationResult | undefined): boolean {
  const facts = (allocation: AllocationResult | undefined) => [
    allocation?.nodeSelector,
    allocation?.devices?.results?.map(({ request, driver, pool, device, shareID }) => [
      request,
      driver,
      pool,
      device,
      shareID,
    ]) ?? [],
  ];
  return left !== undefined && right !== undefined && isDeepStrictEqual(facts(left), facts(right));
}

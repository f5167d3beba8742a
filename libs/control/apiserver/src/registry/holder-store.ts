// The holder records, and the objects on which a decision about them rests. Every read is linearizable.
import { findResource, type ResourceInfo } from "@triarch/api";
import { StorageError, type EncodedObject, type ResourceStore } from "@triarch/api-storage";
import {
  guardNamespace,
  timeText,
  type JsonObject,
  type Lease,
  type Node,
  type PersistentVolume,
  type PersistentVolumeClaim,
  type Pod,
} from "@triarch/apimachinery";
import { nodeLeaseNamespace } from "@triarch/auth";
import { assertDefined } from "@triarch/base";
import {
  holderLease,
  holderLeaseKey,
  holderRecordOf,
  isEmpty,
  type HolderRecord,
  type PodName,
} from "@triarch/failover";
import type { Platform } from "@triarch/platform";

export interface StoredRecord {
  readonly record: HolderRecord;
  readonly version: string;
}

export class HolderStore {
  readonly #platform: Platform;
  readonly #store: ResourceStore;
  readonly #leases = served("coordination.k8s.io", "leases");
  /** Undefined for the other Leases of the namespace. */
  readonly #parsed = new WeakMap<EncodedObject, StoredRecord | undefined>();

  constructor(platform: Platform, store: ResourceStore) {
    this.#platform = platform;
    this.#store = store;
  }

  async records(): Promise<readonly StoredRecord[]> {
    const { items } = await this.#store.list(this.#leases, { namespace: guardNamespace });
    return items.flatMap((item) => {
      if (!this.#parsed.has(item)) this.#parsed.set(item, storedRecordOf(item));
      return this.#parsed.get(item) ?? [];
    });
  }

  /**
   * @param version of the record that it replaces, or empty if there is none
   * @returns the new version, or undefined if the record has changed meanwhile
   */
  async replace(record: HolderRecord, version: string): Promise<string | undefined> {
    const key = holderLeaseKey(record.id);
    const preconditions = { resourceVersion: version };
    const json = (stored: Lease) => holderLease(record, stored) as JsonObject;
    try {
      if (isEmpty(record)) {
        if (version !== "") await this.#store.delete(this.#leases, key, undefined, { preconditions });
        return "";
      }
      if (version === "") {
        const { random, clock } = this.#platform;
        const metadata = { uid: random.uuid(), creationTimestamp: timeText(clock.nowMs()) };
        return versionOf(await this.#store.create(this.#leases, key, json({ metadata })));
      }
      const put = (current: EncodedObject | undefined) =>
        ({ kind: "put", object: json(current?.object() ?? {}) }) as const;
      return versionOf((await this.#store.update(this.#leases, key, put, { preconditions })).object);
    } catch (error) {
      if (hasCode(error, "notFound", "alreadyExists", "precondition")) return undefined;
      throw error;
    }
  }

  async delete({ record, version }: StoredRecord): Promise<void> {
    await this.replace({ ...record, pods: [], unknown: undefined }, version);
  }

  pod({ namespace, name }: PodName): Promise<Pod | undefined> {
    return this.#get(served("", "pods"), namespace, name);
  }

  node(name: string): Promise<Node | undefined> {
    return this.#get(served("", "nodes"), "", name);
  }

  heartbeat(node: string): Promise<Lease | undefined> {
    return this.#get(this.#leases, nodeLeaseNamespace, node);
  }

  /** @param claimKey `NAMESPACE/NAME` */
  async volume(claimKey: string): Promise<PersistentVolume | undefined> {
    const [namespace = "", name = ""] = claimKey.split("/");
    const claim = await this.#get<PersistentVolumeClaim>(served("", "persistentvolumeclaims"), namespace, name);
    return this.#get(served("", "persistentvolumes"), "", claim?.spec?.volumeName ?? "");
  }

  async #get<T>(resource: ResourceInfo, namespace: string, name: string): Promise<T | undefined> {
    if (name === "") return undefined;
    try {
      return (await this.#store.get(resource, { namespace, name })).object() as T;
    } catch (error) {
      if (hasCode(error, "notFound")) return undefined;
      throw error;
    }
  }
}

function served(group: string, resource: string): ResourceInfo {
  return assertDefined(findResource(group, "v1", resource), `${resource} are not served`);
}

function storedRecordOf(lease: EncodedObject): StoredRecord | undefined {
  const record = holderRecordOf(lease.object());
  return record && { record, version: versionOf(lease) };
}

function versionOf(lease: EncodedObject): string {
  return (lease.object() as Lease).metadata?.resourceVersion ?? "";
}

function hasCode(error: unknown, ...codes: readonly StorageError["failure"]["code"][]): boolean {
  return error instanceof StorageError && codes.includes(error.failure.code);
}

// The registry of a worker's job. It encodes and compares objects here, and calls the main thread for the rest.
import { apiVersionOf, protobufMessage } from "@triarch/api";
import {
  type Decide,
  type EncodedObject,
  type Fence,
  type ResourceStore,
  StorageError,
  type StoredResource,
  storeKey,
  type UpdateOptions,
} from "@triarch/api-storage";
import { type JsonObject, type MutableObject, parseExactJson } from "@triarch/apimachinery";
import { assert, assertDefined, type Clock, messageOf, type Rng, utf8Text } from "@triarch/base";
import type { Platform } from "@triarch/platform";
import type { Admission } from "../admission/admission.ts";
import type { Registry } from "../registry/registry.ts";
import type { ConversionParts } from "../resources/convert-stored.ts";
import { conversions } from "../resources/conversions.ts";
import type { Allocation, ServiceAllocator } from "../services/service-allocator.ts";
import { postingJson } from "../tunnel/webhook-client.ts";
import type { Channel } from "./channel.ts";
import { prepare } from "./prepared-objects.ts";
import { type MainCalls, nameOf, type SentObject, type SentWriteOptions, type WorkerCalls } from "./protocol.ts";
import { remoteAdmission } from "./remote-admission.ts";
import { applyFields, sentFields } from "./sent-fields.ts";

/** Stands for a whole interface of which the handlers of objects use a part. Reading any other member is a bug. */
export function partOf<T extends object>(members: Partial<T>): T {
  const get = (target: Partial<T>, name: string | symbol): unknown => {
    assert(name in target || name === "then", `${String(name)} is not available off the main thread`);
    return Reflect.get(target, name);
  };
  return new Proxy(members, { get }) as T;
}

export class RemoteRegistry {
  readonly #platform: Platform;
  readonly warnings: string[] = [];
  readonly webhooks: ConversionParts;
  readonly #main: Channel<MainCalls>;
  #warningsSent = 0;
  #decide: WorkerCalls["decide"] | undefined;

  constructor(platform: Platform, main: Channel<MainCalls>) {
    this.#platform = platform;
    this.#main = main;
    const post = postingJson((...input) => main.call("post", input));
    this.webhooks = { client: { post }, newUid: platform.random.uuid };
  }

  registry(clock: Clock, rng: Rng): Registry {
    const admission = remoteAdmission({
      platform: this.#platform,
      main: this.#main,
      client: this.webhooks.client,
      sendWarnings: () => this.sendWarnings(),
    });
    return partOf<Registry>({
      platform: this.#platform,
      clock,
      rng,
      newUid: this.#platform.random.uuid,
      // The main thread puts the request's fence in its place, if that has one.
      fence: partOf<Fence>({}),
      store: this.#store(),
      admission: partOf<Admission>(admission),
      services: this.#services(),
      conversions: conversions(this.#platform, this.webhooks),
    });
  }

  decide(current: SentObject | undefined): ReturnType<WorkerCalls["decide"]> {
    return assertDefined(this.#decide, "an update is in flight")(current);
  }

  async sendWarnings(): Promise<void> {
    const unsent = this.warnings.slice(this.#warningsSent);
    this.#warningsSent = this.warnings.length;
    if (unsent.length > 0) await this.#main.call("warn", unsent);
  }

  #store(): ResourceStore {
    const remove: Decide = () => ({ kind: "delete" });
    const update: ResourceStore["delete"] = async (resource, key, decide = remove, options = {}) => {
      this.#decide = async (sent) => {
        const current = sent && receivedObject(resource, sent);
        const change = await decide(current);
        return change.kind === "put"
          ? { kind: "put", object: prepare(resource, change.object, options, current) }
          : change;
      };
      const { object, outcome } = await this.#main.call("update", {
        resource: nameOf(resource),
        key,
        options: sentOptions(options),
      });
      return { object: receivedObject(resource, object), outcome };
    };
    return partOf<ResourceStore>({
      get: async (resource, key, options = {}) =>
        receivedObject(resource, await this.#main.call("get", { resource: nameOf(resource), key, options })),
      create: async (resource, key, object, options = {}) => {
        const target = { resource: nameOf(resource), key, options: sentOptions(options) };
        return receivedObject(
          resource,
          await this.#main.call("create", { ...target, object: prepare(resource, object, options) }),
        );
      },
      update,
      delete: update,
    });
  }

  #services(): ServiceAllocator {
    const main = this.#main;
    const allocate = async (next: MutableObject, old: JsonObject | undefined, dryRun: boolean): Promise<Allocation> => {
      applyFields(next, await main.call("allocate", { next: sentFields(next), old: old && sentFields(old), dryRun }));
      return { commit: () => main.call("settle", "commit"), release: () => main.call("settle", "release") };
    };
    return {
      allocateForCreate: (_resource, service, dryRun) => allocate(service, undefined, dryRun),
      allocateForUpdate: (_resource, service, old, { dryRun }) => allocate(service, old, dryRun),
      releaseAll: (_resource, service) => main.call("releaseAll", sentFields(service)),
    };
  }
}

function sentOptions({ fence, ...options }: UpdateOptions): SentWriteOptions {
  return { ...options, isFenced: fence !== undefined };
}

function receivedObject(resource: StoredResource, { json, tailBytes, ...identity }: SentObject): EncodedObject {
  let decoded: JsonObject | undefined;
  const decode = (): JsonObject => {
    try {
      return parseExactJson(utf8Text(json)) as JsonObject;
    } catch (cause) {
      throw new StorageError({ code: "corrupt", key: storeKey(resource, identity), message: messageOf(cause) });
    }
  };
  return partOf<EncodedObject>({
    ...identity,
    json: () => json,
    itemTail: () => json.subarray(-tailBytes),
    object: () => (decoded ??= decode()),
    message: () => protobufMessage(apiVersionOf(resource), resource.kind, json).slice(),
  });
}

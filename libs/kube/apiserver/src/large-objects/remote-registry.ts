// The registry of a worker's job. It encodes and compares objects here, and calls the main thread for the rest.
import { apiVersionOf, protobufMessage } from "@triarch/api";
import {
  type Decide,
  type EncodedObject,
  type Fence,
  isSameObject,
  PreparedObject,
  type ResourceStore,
  StorageError,
  type StoredResource,
  storedValues,
  storeKey,
  type UpdateOptions,
} from "@triarch/api-storage/internal";
import {
  exactJson,
  type JsonObject,
  type JsonValue,
  type MutableObject,
  parseExactJson,
  requestEntityTooLarge,
  StatusError,
} from "@triarch/apimachinery";
import { assert, assertDefined, type Clock, messageOf, type Rng, utf8Text } from "@triarch/base";
import type { Platform } from "@triarch/platform";
import type { Admission, AdmissionRequest } from "../admission/admission.ts";
import { encodeForeign } from "../codec/messages.ts";
import type { Registry } from "../registry/registry.ts";
import { conversions } from "../resources/conversions.ts";
import type { Allocation, ServiceAllocator } from "../services/service-allocator.ts";
import type { WebhookClient } from "../tunnel/webhook-client.ts";
import type { Channel } from "./channel.ts";
import type { MainCalls, SentObject, SentResource, SentWriteOptions, WorkerCalls } from "./protocol.ts";
import { applyFields, sentFields } from "./sent-fields.ts";

/** The store accepts a value of this size with its default limit, so no further one is prepared. */
const fittingBytesMax = 1_500_000;
/** Defaults can make this much JSON of a request. No encoding of it fits in the store, so admission need not parse it. */
const admittedFieldBytesMax = 16 * 1024 * 1024;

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
  readonly #main: Channel<MainCalls>;
  #warningsSent = 0;
  #decide: WorkerCalls["decide"] | undefined;

  constructor(platform: Platform, main: Channel<MainCalls>) {
    this.#platform = platform;
    this.#main = main;
  }

  registry(clock: Clock, rng: Rng): Registry {
    const post: WebhookClient["post"] = async (config, review, timeoutMs) =>
      parseExactJson(await this.#main.call("convert", { config, review: exactJson(review), timeoutMs })) as JsonValue;
    return partOf<Registry>({
      platform: this.#platform,
      clock,
      rng,
      newUid: this.#platform.random.uuid,
      // The main thread puts the request's fence in its place, if that has one.
      fence: partOf<Fence>({}),
      store: this.#store(),
      admission: this.#admission(),
      services: this.#services(),
      conversions: conversions(this.#platform, { post }, this.#platform.random.uuid),
    });
  }

  decide(current: SentObject | undefined): ReturnType<WorkerCalls["decide"]> {
    return assertDefined(this.#decide, "an update is in flight")(current);
  }

  /** Admission adds its own on the main thread, so these go first to keep the order. */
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

  #admission(): Admission {
    const admit = async (
      step: Parameters<MainCalls["admit"]>[0]["step"],
      given: AdmissionRequest,
      next: JsonObject,
      old: JsonObject = {},
    ) => {
      const { resource, namespace, name, subresource = "", dryRun = false } = given;
      const request = { namespace, subresource, dryRun, ...(name !== undefined && { name }) };
      const fields = sentFields(next);
      if (Object.keys(next).some((field) => (fields.get(field)?.length ?? 0) > admittedFieldBytesMax))
        throw new StatusError(requestEntityTooLarge("the object, with its defaults, is too large to store; split it"));
      await this.sendWarnings();
      return this.#main.call("admit", {
        step,
        resource: nameOf(resource),
        request,
        next: fields,
        old: sentFields(old),
      });
    };
    return partOf<Admission>({
      admitCreate: async (request) => applyFields(request.object, await admit("admitCreate", request, request.object)),
      admitUpdate: async (request, next, old) => applyFields(next, await admit("admitUpdate", request, next, old)),
      admitDelete: async (request, old) => void (await admit("admitDelete", request, {}, old)),
      validateCreate: async (request) => void (await admit("validateCreate", request, request.object)),
      validateUpdate: async (request, next, old) => void (await admit("validateUpdate", request, next, old)),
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

function nameOf({ group, version, resource }: StoredResource): SentResource {
  return { group, version, resource };
}

function sentOptions({ fence, ...options }: UpdateOptions): SentWriteOptions {
  return { ...options, isFenced: fence !== undefined };
}

function prepare(
  resource: StoredResource,
  object: JsonObject | PreparedObject,
  { keepsManagedFields }: UpdateOptions,
  current?: EncodedObject,
): PreparedObject {
  if (object instanceof PreparedObject) return object;
  const values: Uint8Array[] = [];
  for (const value of storedValues(resource, object, { encodeForeign, keepsManagedFields })) {
    values.push(value);
    if (value.length <= fittingBytesMax) break;
  }
  return new PreparedObject({ values, isUnchanged: current !== undefined && isSameObject(object, current.object()) });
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

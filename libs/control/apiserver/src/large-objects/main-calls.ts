// What the main thread does for a worker's job: storage, admission and allocation, which need its caches and its state.
import type { ResourceInfo } from "@triarch/api";
import { type EncodedObject, PreparedObject, type UpdateOptions } from "@triarch/api-storage";
import { exactJson, type JsonValue, parseExactJson } from "@triarch/apimachinery";
import { noteParsedYaml } from "../codec/yaml-thread.ts";
import { checkMayCreate, type ResourceCall } from "../handlers/api.ts";
import { addWarnings } from "../registry/registry.ts";
import { pauseWhenDue, runStages } from "../request/pause.ts";
import { storedResource } from "../resources/stored-version.ts";
import type { Allocation } from "../services/service-allocator.ts";
import type { WebhookClient } from "../tunnel/webhook-client.ts";
import { admissionCalls, resolveResource } from "./admission-calls.ts";
import type { Channel } from "./channel.ts";
import type { CommonCalls, MainCalls, SentObject, SentResource, SentWriteOptions, WorkerCalls } from "./protocol.ts";
import { changedFieldsInStages, lazyObject } from "./sent-fields.ts";

export interface MainSide {
  readonly call: ResourceCall;
  readonly worker: Channel<WorkerCalls>;
  readonly webhooks: Pick<WebhookClient, "postText">;
  /** Called before a change is passed to the store. */
  readonly onWrite: () => void;
}

export function mainCalls(side: MainSide): MainCalls {
  const { call, webhooks } = side;
  const { request, resource } = call;
  return {
    ...storageCalls(side),
    ...serviceCalls(call),
    ...admissionCalls(call),
    ...commonCalls(resource, webhooks),
    mayCreate: () => checkMayCreate(call),
    warn: (warnings) => addWarnings(request.warnings, warnings),
    noteBody: (json) => noteParsedYaml(request.body, () => parseExactJson(json) as JsonValue),
  };
}

export function commonCalls(resource: ResourceInfo, webhooks: MainSide["webhooks"]): CommonCalls {
  return { definition: () => exactJson(resource.custom?.definition), post: (input) => webhooks.postText(...input) };
}

function storageCalls({ call, worker, onWrite }: MainSide): Pick<MainCalls, "get" | "create" | "update"> {
  const { store, fence } = call.api.registry;
  const stored = (sent: SentResource): ResourceInfo => storedResource(resolveResource(call, sent));
  const withFence = (options: SentWriteOptions): UpdateOptions => (options.isFenced ? { ...options, fence } : options);
  return {
    get: async ({ resource, key, options }) => sentObject(await store.get(stored(resource), key, options)),
    create: async ({ resource, key, object, options }) => {
      onWrite();
      return sentObject(await store.create(stored(resource), key, new PreparedObject(object), withFence(options)));
    },
    update: async ({ resource, key, options }) => {
      const decide = async (current: EncodedObject | undefined) => {
        const change = await worker.call("decide", current && sentObject(current));
        onWrite();
        return change.kind === "put" ? { ...change, object: new PreparedObject(change.object) } : change;
      };
      const { object, outcome } = await store.update(stored(resource), key, decide, withFence(options));
      return { object: sentObject(object), outcome };
    },
  };
}

function serviceCalls({ api, resource }: ResourceCall): Pick<MainCalls, "allocate" | "settle" | "releaseAll"> {
  const { services } = api.registry;
  let allocation: Allocation | undefined;
  return {
    allocate: async ({ next, old, dryRun }) => {
      const service = lazyObject(next);
      allocation = await (old === undefined
        ? services.allocateForCreate(resource, service, dryRun)
        : services.allocateForUpdate(resource, service, lazyObject(old), { dryRun }));
      return runStages(changedFieldsInStages(next, service), pauseWhenDue(api.platform));
    },
    settle: async (outcome) => allocation?.[outcome](),
    releaseAll: (service) => services.releaseAll(resource, lazyObject(service)),
  };
}

function sentObject(object: EncodedObject): SentObject {
  const { namespace, name, modRevision } = object;
  return { namespace, name, modRevision, json: object.json(), tailBytes: object.itemTail().length };
}

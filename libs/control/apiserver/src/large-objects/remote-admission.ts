// Admission for a worker's job. Policies and webhooks run here, and the built-in plugins on the main thread.
import {
  type JsonObject,
  type MutableObject,
  parseExactJson,
  requestEntityTooLarge,
  StatusError,
} from "@triarch/apimachinery";
import { assertDefined } from "@triarch/base";
import type { Platform } from "@triarch/platform";
import { type Admission, admissionChain, type AdmissionRequest } from "../admission/admission.ts";
import { type DynamicOptions, dynamicPlugins } from "../admission/dynamic-plugins.ts";
import type { ConfiguredObject } from "../admission/static-objects.ts";
import { withPendingDecisions } from "../identity/pending-decisions.ts";
import type { WebhookClient } from "../tunnel/webhook-client.ts";
import type { Channel } from "./channel.ts";
import { type AdmissionCalls, type MainCalls, nameOf, type SentConfigured } from "./protocol.ts";
import { fitsInStore } from "./prepared-objects.ts";
import { applyFields, sentFields } from "./sent-fields.ts";

/**
 * Defaults can make more JSON than this of a request. The main thread parses that only if the store could take it.
 * Mutation gets more, because validation follows it, and Kubernetes reports an invalid object before one that is too large.
 */
const uncheckedBytesMax = { mutating: 14 * 1024 * 1024, validating: 3 * 1024 * 1024 };

/** What the last job was configured with, by id. Compiled policies and conditions last as long as these objects. */
let lastConfigured: ReadonlyMap<number, ConfiguredObject> = new Map();

export interface RemoteAdmissionParts {
  readonly platform: Platform;
  readonly main: Channel<MainCalls>;
  readonly client: Pick<WebhookClient, "post">;
  /** The main thread's plugins add warnings of their own, so those of this thread go first to keep the order. */
  readonly sendWarnings: () => Promise<void>;
}

type Steps = Omit<Admission, "admitConnect">;
type Input = Parameters<AdmissionCalls["admit"]>[0];

export function remoteAdmission(parts: RemoteAdmissionParts): Steps {
  let loading: Promise<Steps> | undefined;
  const chain = (): Promise<Steps> => (loading ??= loadChain(parts));
  return {
    admitCreate: async (request) => (await chain()).admitCreate(request),
    admitUpdate: async (request, next, old) => (await chain()).admitUpdate(request, next, old),
    admitDelete: async (request, old) => (await chain()).admitDelete(request, old),
    validateCreate: async (request) => (await chain()).validateCreate(request),
    validateUpdate: async (request, next, old) => (await chain()).validateUpdate(request, next, old),
  };
}

async function loadChain(parts: RemoteAdmissionParts): Promise<Steps> {
  const known = lastConfigured;
  const { pluginNames, objects } = await parts.main.call("configuration", new Set(known.keys()));
  const sent = [...objects.values()].flatMap(({ stored, fromFiles }) => [...stored, ...fromFiles]);
  const current = new Map(sent.map((item) => [item.id, known.get(item.id) ?? receivedObject(item)]));
  lastConfigured = current;
  // A policy that is created meanwhile then runs on the main thread.
  if (current.size === 0) return onMainThread(parts, "all");
  const resolve = (items: readonly SentConfigured[] = []): ConfiguredObject[] =>
    items.map(({ id }) => assertDefined(current.get(id), "each was received"));
  const plugins = dynamicPlugins(parts.platform, {
    ...remoteSources(parts),
    configured: (kinds) => Promise.resolve(resolve(objects.get(kinds)?.stored)),
    staticObjects: (kinds) => resolve(objects.get(kinds)?.fromFiles),
  });
  return admissionChain([
    { name: "before", ...onMainThread(parts, "before") },
    ...plugins.filter(({ name }) => pluginNames.includes(name)),
    { name: "after", ...onMainThread(parts, "after") },
  ]);
}

function receivedObject({ name, json }: SentConfigured): ConfiguredObject {
  const object = parsed(assertDefined(json, "an unknown object comes with its JSON"));
  return { name, object: () => object };
}

function remoteSources({ platform, main, client }: RemoteAdmissionParts): Omit<DynamicOptions, "configured"> {
  const optional = (json: string | undefined): JsonObject | undefined =>
    json === undefined ? undefined : parsed(json);
  return {
    client,
    newUid: platform.random.uuid,
    namespaces: { get: async (name) => optional(await main.call("namespace", name)) },
    authorizer: {
      withAuthorizer: (work) =>
        withPendingDecisions((user, attributes) => main.call("allows", { user, attributes }), work),
    },
    params: async (paramKind) => {
      await main.call("requireParamKind", paramKind);
      return async (paramRef, namespace) =>
        (await main.call("params", { paramKind, paramRef, namespace })).map(optional);
    },
  };
}

function parsed(json: string): JsonObject {
  return parseExactJson(json) as JsonObject;
}

function onMainThread({ main, sendWarnings }: RemoteAdmissionParts, part: Input["part"]): Steps {
  const admit = async (step: Input["step"], given: AdmissionRequest, next: JsonObject, old: JsonObject = {}) => {
    const { resource, namespace, name, subresource = "", dryRun = false } = given;
    const request = { namespace, subresource, dryRun, ...(name !== undefined && { name }) };
    const fields = sentFields(next);
    const bytesMax = uncheckedBytesMax[step === "admitCreate" || step === "admitUpdate" ? "mutating" : "validating"];
    const isLong = Object.keys(next).some((field) => (fields.get(field)?.length ?? 0) > bytesMax);
    if (isLong && !fitsInStore(resource, next))
      throw new StatusError(requestEntityTooLarge("the object, with its defaults, is too large to store; split it"));
    await sendWarnings();
    return main.call("admit", { part, step, resource: nameOf(resource), request, next: fields, old: sentFields(old) });
  };
  const change = async (step: Input["step"], given: AdmissionRequest, next: MutableObject, old?: JsonObject) =>
    applyFields(next, await admit(step, given, next, old));
  return {
    admitCreate: (request) => change("admitCreate", request, request.object),
    admitUpdate: (request, next, old) => change("admitUpdate", request, next, old),
    admitDelete: async (request, old) => void (await admit("admitDelete", request, {}, old)),
    validateCreate: async (request) => void (await admit("validateCreate", request, request.object)),
    validateUpdate: async (request, next, old) => void (await admit("validateUpdate", request, next, old)),
  };
}

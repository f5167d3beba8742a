// The main thread's part in the admission of a worker's job: the built-in plugins, and what policies and webhooks read.
import { findResource, type ResourceInfo } from "@triarch/api";
import { exactJson } from "@triarch/apimachinery";
import { assertDefined } from "@triarch/base";
import { configuredKinds } from "../admission/configured.ts";
import type { ConfiguredObject } from "../admission/static-objects.ts";
import type { ResourceCall } from "../handlers/api.ts";
import { pauseWhenDue, runStages, yieldToOthers } from "../request/pause.ts";
import type { AdmissionCalls, SentConfigured, SentResource } from "./protocol.ts";
import { changedFieldsInStages, lazyObject, parseAhead } from "./sent-fields.ts";

/** A worker keeps each version of a policy or a webhook configuration compiled, under its id. */
const configuredIds = new WeakMap<ConfiguredObject, number>();
let lastConfiguredId = 0;

export function admissionCalls(call: ResourceCall): AdmissionCalls {
  const split = () => assertDefined(call.api.registry.splitAdmission, "a server's registry has it");
  return {
    admit: (input) => admit(call, input),
    configuration: async (knownIds) => {
      const { dynamicNames, options } = split();
      const send = (item: ConfiguredObject): SentConfigured => {
        const id = configuredIds.get(item) ?? ++lastConfiguredId;
        configuredIds.set(item, id);
        return { id, name: item.name, json: knownIds.has(id) ? undefined : exactJson(item.object()) };
      };
      const sent = configuredKinds.map(async (kinds) => {
        const [stored, fromFiles] = [await options.configured(kinds), options.staticObjects?.(kinds) ?? []];
        return [kinds, { stored: stored.map(send), fromFiles: fromFiles.map(send) }] as const;
      });
      return { pluginNames: dynamicNames, objects: new Map(await Promise.all(sent)) };
    },
    namespace: async (name) => {
      const found = await split().options.namespaces.get(name);
      return found && exactJson(found);
    },
    requireParamKind: async (paramKind) => void (await split().options.params(paramKind)),
    params: async ({ paramKind, paramRef, namespace }) => {
      const collect = await split().options.params(paramKind);
      return (await collect(paramRef, namespace)).map((params) => params && exactJson(params));
    },
    allows: ({ user, attributes }) =>
      split().options.authorizer.withAuthorizer((checks) => checks.allows(user, attributes)),
    annotate: (annotations) => {
      for (const [key, value] of annotations) call.request.auditAnnotations?.set(key, value);
    },
  };
}

async function admit(
  call: ResourceCall,
  input: Parameters<AdmissionCalls["admit"]>[0],
): ReturnType<AdmissionCalls["admit"]> {
  const { registry } = call.api;
  const admission =
    input.part === "all" ? registry.admission : assertDefined(registry.splitAdmission?.[input.part], "it is split");
  const { user, warnings, auditAnnotations } = call.request;
  const resource = resolveResource(call, input.resource);
  const pause = pauseWhenDue(call.api.platform);
  const request = { ...input.request, resource, user, verb: call.info.verb, warnings, auditAnnotations, pause };
  const { step } = input;
  const object = lazyObject(input.next);
  await yieldToOthers(call.api.platform);
  // Several plugins read all of a new pod, and reading a field cannot pause.
  if (resource.group === "" && resource.kind === "Pod" && step.endsWith("Create"))
    await runStages(parseAhead(input.next, object), pause);
  if (step === "admitCreate" || step === "validateCreate") await admission[step]({ ...request, object });
  else if (step === "admitDelete") await admission[step](request, lazyObject(input.old));
  else await admission[step](request, object, lazyObject(input.old));
  if (step !== "admitCreate" && step !== "admitUpdate") return new Map();
  await yieldToOthers(call.api.platform);
  const changes = await runStages(changedFieldsInStages(input.next, object), pause);
  // Sending them copies them.
  await yieldToOthers(call.api.platform);
  return changes;
}

/** A job uses its own resource and built-in ones. */
export function resolveResource(call: ResourceCall, { group, version, resource }: SentResource): ResourceInfo {
  return findResource(group, version, resource) ?? call.resource;
}

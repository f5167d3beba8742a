// A thread that runs the ordinary handlers and encoders on large objects. Each job arrives as a port of its own.
import type { MessagePort } from "node:worker_threads";
import { customResources, decodeStored, findResource, type ResourceInfo } from "@triarch/api";
import { readForeign } from "@triarch/api-storage";
import { exactJson, type JsonObject, parseExactJson, raiseWorkLimits } from "@triarch/apimachinery";
import { assert, assertDefined, BoundedMap, seededRng } from "@triarch/base";
import { runIfThread, type Platform } from "@triarch/platform";
import { encodeStoredItem } from "../codec/encode-item.ts";
import { parsedYamlBody } from "../codec/yaml-thread.ts";
import type { Api } from "../handlers/api.ts";
import { handlerFor } from "../handlers/resources.ts";
import { type ApiRequest, wholeBody } from "../request/response.ts";
import { convertStored } from "../resources/convert-stored.ts";
import { withConverted } from "../resources/stored-version.ts";
import { Channel } from "./channel.ts";
import type { MainCalls, SentResource, WorkerCalls } from "./protocol.ts";
import { partOf, RemoteRegistry } from "./remote-registry.ts";

/** Beyond this, the oldest is dropped, and requested again when a job needs it. */
const definitionsMax = 16;
const definitions = new BoundedMap<number, readonly ResourceInfo[]>(definitionsMax);

export function main(platform: Platform): void {
  raiseWorkLimits();
  assertDefined(platform.threads.parentPort, "large-object-worker.ts runs only as a worker thread").on(
    "message",
    (port: MessagePort) => {
      const channel = new Channel<MainCalls>(port);
      const remote = new RemoteRegistry(platform, channel);
      channel.serve<WorkerCalls>({
        handle: (job) => handle(platform, job, channel, remote),
        encode: async ({ resource, json, format, converted }) =>
          encodeStoredItem(withConverted(await resourceOf(resource, channel), converted), json, format),
        convert: async ({ resource, stored }) =>
          convertStored(remote.webhooks, await resourceOf(resource, channel), stored),
        readRow: async ({ resource, value, revision }) =>
          readForeign(await resourceOf(resource, channel), decodeStored(value), revision),
        decide: (current) => remote.decide(current),
      });
    },
  );
}

async function handle(
  platform: Platform,
  job: Parameters<WorkerCalls["handle"]>[0],
  main: Channel<MainCalls>,
  remote: RemoteRegistry,
): ReturnType<WorkerCalls["handle"]> {
  const { info, nowMs, seed } = job;
  const startedMs = platform.clock.monotonicMs();
  const clock = { ...platform.clock, nowMs: () => nowMs + Math.round(platform.clock.monotonicMs() - startedMs) };
  const api = partOf<Api>({ platform: platform, registry: remote.registry(clock, seededRng(seed)) });
  const query = new URLSearchParams(job.request.query);
  const auditAnnotations = new Map<string, string>();
  const request = partOf<ApiRequest>({
    ...job.request,
    query,
    info,
    warnings: remote.warnings,
    auditAnnotations,
  });
  const resource = await resourceOf(job.resource, main);
  const call = { api, request, info, resource, mayCreate: () => main.call("mayCreate", undefined) };
  try {
    const response = await handlerFor(call)(call);
    assert(response.kind === "document", "a request for one object gets a document");
    return { ...response, body: wholeBody(response.body) };
  } finally {
    await remote.sendWarnings();
    if (auditAnnotations.size > 0) await main.call("annotate", auditAnnotations);
    const yaml = parsedYamlBody(request.body);
    if (yaml !== undefined) await main.call("noteBody", exactJson(yaml));
  }
}

async function resourceOf(
  { group, version, resource, definitionId }: SentResource,
  main: Channel<MainCalls>,
): Promise<ResourceInfo> {
  if (definitionId === undefined)
    return assertDefined(findResource(group, version, resource), "the resource is built in");
  const served =
    definitions.get(definitionId) ??
    customResources(parseExactJson(await main.call("definition", undefined)) as JsonObject);
  definitions.set(definitionId, served);
  return assertDefined(
    served.find((info) => info.version === version),
    "the definition serves the version",
  );
}

await runIfThread(main);

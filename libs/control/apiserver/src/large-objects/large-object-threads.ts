// Sends the requests for objects with many values to worker threads, where the limits on work are higher. Writes and
// reads have a thread each, so that an expensive write does not hold up the watches. ADR 20.
import type { ResourceInfo } from "@triarch/api";
import { isCorruptRow } from "@triarch/api-storage";
import { type JsonObject, requestEntityTooLarge, StatusError } from "@triarch/apimachinery";
import type { Platform } from "@triarch/platform";
import { negotiate } from "../codec/accept.ts";
import type { EncodeElsewhere } from "../codec/encode-item.ts";
import { isLargeJson } from "../request/large-documents.ts";
import type { Handler, LargeObjects, ResourceCall } from "../handlers/api.ts";
import type { ApiResponse } from "../request/response.ts";
import type { ConvertStored } from "../resources/convert-stored.ts";
import { convertedOf, isConverted, storedResource } from "../resources/stored-version.ts";
import type { WebhookClient } from "../tunnel/webhook-client.ts";
import { JobThread, OutOfMemory } from "./job-thread.ts";
import { hasManyAddresses, isLargeBody, isOverWorkLimit, valuesMinOf } from "./large-writes.ts";
import { commonCalls, mainCalls } from "./main-calls.ts";
import type { SentResource } from "./protocol.ts";
import { isMovable } from "../request/movable.ts";

/** Each holds a body and a seat of flow control. Further writes get 429. */
const writesWaitingPerUserMax = 64;

export class LargeObjectThreads implements LargeObjects {
  readonly #webhooks: Pick<WebhookClient, "postText">;
  readonly #writes: JobThread;
  /** A get, a list or a watch waits for one job at a time, so the limits on those bound this queue. */
  readonly #reads: JobThread;
  readonly #definitionIds = new WeakMap<JsonObject, number>();
  #lastDefinitionId = 0;

  constructor(platform: Platform, webhooks: Pick<WebhookClient, "postText">) {
    this.#writes = new JobThread(platform, "large writes", writesWaitingPerUserMax);
    this.#reads = new JobThread(platform, "large reads", Infinity);
    this.#webhooks = webhooks;
  }

  handle(call: ResourceCall, handler: Handler): Promise<ApiResponse> {
    const { request, info, resource } = call;
    if (!isMovable(resource, info.verb, info.subresource)) return handler(call);
    const valuesMin = valuesMinOf(call);
    if (isLargeBody(request, valuesMin) || decodesLargeObject(call, valuesMin)) return this.#handleElsewhere(call);
    const warningCount = request.warnings.length;
    // Defaults, copies and costly schemas show only on the way, and before anything is stored.
    return handler(call).catch((error: unknown) => {
      if (!isOverWorkLimit(error)) throw error;
      request.warnings.length = warningCount;
      return this.#handleElsewhere(call);
    });
  }

  encoderFor(call: ResourceCall): EncodeElsewhere {
    return (resource, item, format) =>
      this.#reads.run(call.request.user.name, (worker) => {
        call.request.signal().throwIfAborted();
        worker.serve(commonCalls(resource, this.#webhooks));
        const converted = convertedOf(resource, item);
        return worker.call("encode", { resource: this.#sentResource(resource), json: item.json(), format, converted });
      });
  }

  /** Several users may wait for one conversion, so definitions take turns in their place. */
  readonly convert: ConvertStored = (resource, stored) =>
    this.#reads.run(`${resource.resource}.${resource.group}`, (worker) => {
      worker.serve(commonCalls(resource, this.#webhooks));
      return worker.call("convert", { resource: this.#sentResource(resource), stored });
    });

  async close(): Promise<void> {
    await Promise.all([this.#writes.close(), this.#reads.close()]);
  }

  async #handleElsewhere(call: ResourceCall): Promise<ApiResponse> {
    const { info, resource } = call;
    const { clock, rng } = call.api.registry;
    const { method, url, path, query, headers, body, user, release, signal } = call.request;
    const request = { method, url, path, query: query.toString(), headers, body, user, release };
    let writes = 0;
    try {
      return await (info.verb === "get" ? this.#reads : this.#writes).run(user.name, (worker) => {
        signal().throwIfAborted();
        worker.serve(mainCalls({ call, worker, webhooks: this.#webhooks, onWrite: () => void writes++ }));
        return worker.call("handle", {
          resource: this.#sentResource(resource),
          request,
          info,
          nowMs: clock.nowMs(),
          seed: rng.int(2 ** 31),
        });
      });
    } catch (cause) {
      if (!(cause instanceof OutOfMemory) || writes > 0) throw cause;
      throw new StatusError(requestEntityTooLarge("the object needs too much memory; split it"), { cause });
    }
  }

  #sentResource({ group, version, resource, custom }: ResourceInfo): SentResource {
    if (custom === undefined) return { group, version, resource };
    const definitionId = this.#definitionIds.get(custom.definition) ?? ++this.#lastDefinitionId;
    this.#definitionIds.set(custom.definition, definitionId);
    return { group, version, resource, definitionId };
  }
}

/** The cache may lag or be loading. The main thread then handles the object, and pauses between the stages. */
function decodesLargeObject({ api, request, info, resource }: ResourceCall, valuesMin: number): boolean {
  const stored = info.name === "" ? undefined : api.registry.store.peek(storedResource(resource), info);
  try {
    const json = stored?.json();
    if (json === undefined || !(isLargeJson(json, valuesMin) || hasManyAddresses(json, valuesMin))) return false;
  } catch (error) {
    if (isCorruptRow(error)) return false;
    throw error;
  }
  if (info.verb !== "get" || info.subresource !== "" || isConverted(resource)) return true;
  const { view, encoding } = negotiate(request.headers.accept, resource);
  return view.kind !== "plain" || encoding !== "json";
}

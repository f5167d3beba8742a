// Applies the faults of a test's server to requests that are authenticated, authorized and routed. Each fault is a
// response that a healthy cluster may also give. The `FaultSource` decides which requests get one.
import { conflict, expired, type JsonObject, objectAt, StatusError, textAt, timeout } from "@triarch/apimachinery";
import { parseUntrustedJson } from "@triarch/base";
import { negotiateWatch } from "../codec/accept.ts";
import { decodeBody } from "../codec/body.ts";
import { encodeEvent } from "../codec/encode-item.ts";
import type { ApiResponse, StreamResponse, StreamSink } from "../request/response.ts";
import type { FaultSource } from "../request/fault-source.ts";
import { kindOf, type ResourceCall } from "./api.ts";

const writeVerbs: ReadonlySet<string> = new Set(["create", "update", "patch", "delete", "deletecollection"]);
/** These subresources store nothing. */
const unstoredSubresources: ReadonlySet<string> = new Set(["attach", "exec", "portforward", "proxy", "token"]);

/** @throws StatusError 409 | 504 and what `handle` throws */
export async function withFaults(
  faults: FaultSource,
  call: ResourceCall,
  handle: () => Promise<ApiResponse>,
): Promise<ApiResponse> {
  const { request, info, resource } = call;
  const { verb, group, subresource, namespace, name } = info;
  const userAgent = request.headers["user-agent"] ?? "";
  if (!faults.covers({ user: request.user.name, userAgent, group })) return handle();
  if (verb === "watch") {
    const response = await handle();
    return response.kind === "stream" ? expirable(faults, call, response) : response;
  }
  if (!writeVerbs.has(verb) || unstoredSubresources.has(subresource) || request.query.has("dryRun")) return handle();
  const fault = await faults.faultOf({
    verb,
    resource: [resource.resource, group].filter(Boolean).join(".") + (subresource === "" ? "" : `/${subresource}`),
    object: [namespace, name].filter(Boolean).join("/"),
    isConditional: await isConditional(call),
  });
  if (fault === undefined) return handle();
  if (fault === "conflict") throw new StatusError(conflict(resource, name));
  // A timeout hides a rejection too.
  if (fault === "timeoutAfterWrite") await handle().catch(() => undefined);
  throw new StatusError(timeout("the outcome of the write is unknown (an injected fault)"));
}

/** Only a write that names a resourceVersion can conflict. A body that cannot be decoded is left to the handler. */
async function isConditional({ api, request, info, resource }: ResourceCall): Promise<boolean> {
  if (info.verb !== "update" && info.verb !== "patch") return false;
  try {
    const body =
      info.verb === "update"
        ? await decodeBody(api.platform, { ...request, warnings: [] }, kindOf(resource), "Ignore")
        : (parseUntrustedJson(Buffer.from(request.body).toString()) as JsonObject);
    return textAt(objectAt(body, "metadata"), "resourceVersion") !== "";
  } catch {
    return false;
  }
}

function expirable(faults: FaultSource, { request, resource }: ResourceCall, watch: StreamResponse): StreamResponse {
  const run = (sink: StreamSink): void => {
    const expiry = new AbortController();
    const signal = AbortSignal.any([sink.signal, expiry.signal]);
    const forget = faults.onExpiry(() => {
      const status = JSON.parse(JSON.stringify(expired("too old resource version (an injected fault)"))) as JsonObject;
      sink.write(encodeEvent(negotiateWatch(request.headers.accept, resource), "ERROR", status));
      expiry.abort();
    });
    if (signal.aborted) forget();
    signal.addEventListener("abort", forget);
    watch.run({
      signal,
      write: (chunk) => !signal.aborted && sink.write(chunk),
      onDrained: (handler) => sink.onDrained(handler),
      onStarted: () => sink.onStarted?.(),
      end: () => {
        forget();
        sink.end();
      },
      abort: () => {
        forget();
        sink.abort();
      },
    });
  };
  return { ...watch, run };
}

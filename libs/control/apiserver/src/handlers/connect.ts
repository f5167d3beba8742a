// Runs admission for connections to pods, services and nodes, which can be rejected like writes.
import { apiVersionOf } from "@triarch/api";
import type { JsonObject, JsonValue } from "@triarch/apimachinery";
import { lookupTable } from "@triarch/base";
import { isTrue } from "../request/request-info.ts";
import type { ResourceCall } from "./api.ts";

type Query = URLSearchParams;

const streams = ["stdin", "stdout", "stderr", "tty"] as const;

/** Builds the connect options object of each subresource from the request. */
const optionsOf: Readonly<Record<string, (query: Query, path: string) => Readonly<Record<string, JsonValue>>>> =
  lookupTable({
    exec: (query) => ({ ...streamsOf(query), command: query.getAll("command") }),
    attach: streamsOf,
    portforward: (query) => ({ ports: query.getAll("ports").map(Number) }),
    proxy: (_query, path) => (path === "" ? {} : { path }),
  });

function streamsOf(query: Query): Readonly<Record<string, JsonValue>> {
  const container = query.get("container") ?? "";
  return {
    ...Object.fromEntries(streams.filter((name) => isTrue(query.get(name))).map((name) => [name, true])),
    ...(container === "" ? {} : { container }),
  };
}

/** @param path the path after `/proxy`. @throws StatusError if a policy or webhook denies the connection */
export async function admitConnection({ api, request, info, resource }: ResourceCall, path = ""): Promise<void> {
  const { namespace, name, subresource } = info;
  const own = resource.subresources.find((candidate) => candidate.name === subresource);
  const options: JsonObject = {
    ...(own === undefined ? {} : { kind: own.kind, apiVersion: apiVersionOf(own) }),
    ...optionsOf[subresource]?.(request.query, path),
  };
  const { user, warnings, auditAnnotations } = request;
  await api.registry.admission.admitConnect(
    { resource, subresource, namespace, name, user, warnings, auditAnnotations },
    options,
  );
}

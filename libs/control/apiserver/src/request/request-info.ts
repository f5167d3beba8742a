// Parses method and path into verb and resource, without checking that the resource exists.
//
//   /api/v1/namespaces/NS/pods/NAME/log      core group, subresource log
//   /apis/apps/v1/deployments                all namespaces
//   /api/v1/namespaces/NS/finalize           a namespace's own subresource
//   /api/v1/watch/namespaces/NS/pods/NAME    the legacy form of `?watch=true`
//   /readyz                                  not a resource
import type { RequestAttributes } from "@triarch/auth";

export interface ResourceRequest {
  readonly kind: "resource";
  readonly verb: string;
  /** Empty for the core group. */
  readonly group: string;
  readonly version: string;
  /** Empty only if the path names no resource. */
  readonly resource: string;
  readonly subresource: string;
  readonly namespace: string;
  /** Empty for a collection. */
  readonly name: string;
  /** The path after the subresource, without a leading slash. */
  readonly rest: string;
}

export interface PathRequest {
  readonly kind: "path";
  /** The method in lower case. */
  readonly verb: string;
  readonly path: string;
}

export type RequestInfo = ResourceRequest | PathRequest;

const namespaceSubresources: ReadonlySet<string> = new Set(["status", "finalize"]);
const verbs: Readonly<Record<string, string>> = {
  GET: "get",
  HEAD: "get",
  POST: "create",
  PUT: "update",
  PATCH: "patch",
  DELETE: "delete",
};

/** @throws URIError if a segment has invalid percent-encoding */
export function parseRequestInfo(method: string, path: string, query: URLSearchParams): RequestInfo {
  const segments = path
    .split("/")
    .filter((segment) => segment !== "")
    .map((segment) => (segment.includes("%") ? decodeURIComponent(segment) : segment));
  const isPath: PathRequest = { kind: "path", verb: method.toLowerCase(), path };
  const isCore = segments[0] === "api";
  if (!isCore && segments[0] !== "apis") return isPath;
  const prefixLength = isCore ? 2 : 3;
  if (segments.length <= prefixLength) return isPath;
  const group = isCore ? "" : (segments[1] as string);
  const version = segments[prefixLength - 1] as string;
  const isWatchPath = segments[prefixLength] === "watch";
  const { namespace, parts } = splitNamespace(segments.slice(isWatchPath ? prefixLength + 1 : prefixLength));
  if (isWatchPath) {
    const [resource = "", name = "", ...rest] = parts;
    const own = { group, version, resource, subresource: "", namespace, name, rest: rest.join("/") };
    return { kind: "resource", verb: "watch", ...own };
  }
  const [resource = "", name = "", subresource = "", ...rest] = parts;
  const verb = verbOf(method, name, query);
  return { kind: "resource", verb, group, version, resource, subresource, namespace, name, rest: rest.join("/") };
}

/** `namespaces/NS/pods` is pods in NS; `namespaces/NS` and `namespaces/NS/finalize` are the namespace itself. */
function splitNamespace(parts: readonly string[]): { namespace: string; parts: readonly string[] } {
  if (parts[0] !== "namespaces") return { namespace: "", parts };
  const namespace = parts[1] ?? "";
  const next = parts[2];
  if (next === undefined || namespaceSubresources.has(next)) return { namespace, parts };
  return { namespace, parts: parts.slice(2) };
}

function verbOf(method: string, name: string, query: URLSearchParams): string {
  const verb = verbs[method] ?? method.toLowerCase();
  if (name !== "") return verb;
  if (verb === "get") return isTrue(query.get("watch")) ? "watch" : "list";
  return verb === "delete" ? "deletecollection" : verb;
}

/** Parses a boolean query parameter as Kubernetes does: a parameter without a value is true. */
export function isTrue(value: string | null): boolean {
  return value !== null && value !== "0" && value.toLowerCase() !== "false";
}

/** Returns the attributes for authorization. A list or watch that selects one name counts as that object. */
export function attributesOf(info: RequestInfo, query: URLSearchParams): RequestAttributes {
  if (info.kind === "path") return info;
  const { verb, group, resource, subresource, namespace } = info;
  // Other verbs ignore the selector, so it must not narrow what they are authorized for.
  const selector = ["list", "watch", "deletecollection"].includes(verb) ? (query.get("fieldSelector") ?? "") : "";
  const name = info.name === "" && verb !== "deletecollection" ? selectedValue(selector, "metadata.name") : info.name;
  const selectedNodeName = selectedValue(selector, "spec.nodeName");
  const attributes = { kind: "resource", verb, apiGroup: group, resource, subresource, namespace, name } as const;
  return selectedNodeName === "" ? attributes : { ...attributes, selectedNodeName };
}

/** The value that a field selector requires of a field; empty if there is none or the selector has escapes. */
export function selectedValue(selector: string, field: string): string {
  if (selector === "" || selector.includes("\\")) return "";
  const term = selector.split(",").find((candidate) => candidate.startsWith(`${field}=`));
  return term?.slice(field.length).replace(/^==?/, "") ?? "";
}

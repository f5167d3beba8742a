import type { ResourceInfo } from "@triarch/api";

const verbs: ReadonlySet<string> = new Set(["get", "create", "update", "patch", "delete"]);
const subresources: ReadonlySet<string> = new Set([
  "",
  "status",
  "scale",
  "binding",
  "ephemeralcontainers",
  "resize",
  "approval",
]);

/** Whether a worker thread can handle the request. If so, it is repeated there after a 413 for too much work. */
export function isMovable(resource: ResourceInfo, verb: string, subresource: string): boolean {
  const isStored = resource.verbs.includes("watch");
  return isStored && verbs.has(verb) && subresources.has(subresource);
}

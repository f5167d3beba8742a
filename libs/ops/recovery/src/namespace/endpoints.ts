// An operator may write a Service's endpoints itself. The pods that they name are created again with other addresses.
import type { NamespaceApi } from "./api.ts";
import type { ObjectOutcome } from "./outcome.ts";
import { labelOf, type SavedObject } from "./plan.ts";
import { hasAddress, podEndpointsOf, withoutEndpoints } from "../rows/pod-endpoints.ts";

/** Leaves out each address that its pod does not have now, because another pod may have it. */
export async function withCurrentEndpoints(
  api: Pick<NamespaceApi, "get">,
  items: readonly SavedObject[],
  report: (outcome: ObjectOutcome) => void,
): Promise<readonly SavedObject[]> {
  const current: SavedObject[] = [];
  for (const item of items) {
    const { kind } = item.resource;
    const stale = new Set<string>();
    const named = kind === "Endpoints" || kind === "EndpointSlice" ? podEndpointsOf(item.object) : [];
    for (const { namespace, name, address } of named) {
      const pod = await api.get(`/api/v1/namespaces/${encodeURIComponent(namespace)}/pods`, name);
      if (pod === undefined || !hasAddress(pod, address)) stale.add(address);
    }
    if (stale.size === 0) {
      current.push(item);
      continue;
    }
    const text = `leaves out ${[...stale].join(", ")}, which its pods no longer have`;
    report({ label: labelOf(item), action: "remark", notes: [{ severity: "info", text }] });
    current.push({ ...item, object: withoutEndpoints(item.object, ({ address }) => stale.has(address)) });
  }
  return current;
}

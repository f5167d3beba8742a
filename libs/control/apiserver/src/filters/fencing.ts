// Fenced writes: the sender names the Lease that it holds, and storage commits the write only while it still does.
import { findResource } from "@triarch/api";
import {
  badRequest,
  fencedPathPrefix,
  fencedResponseHeader,
  type FencingToken,
  fencingTokenHeader,
  objectAt,
  parseFencingToken,
  StatusError,
  textAt,
} from "@triarch/apimachinery";
import type { Fence } from "@triarch/api-storage";
import { assertDefined } from "@triarch/base";
import type { Api } from "../handlers/api.ts";
import { requireFence } from "../registry/fence.ts";
import type { Handle, RawRequest } from "../request/raw-request.ts";

const leases = assertDefined(findResource("coordination.k8s.io", "v1", "leases"), "leases are served");

/** Removes the path prefix, so that authorization, flow control and audit see the ordinary request. */
export function acceptFencedPaths(handle: Handle): Handle {
  const handleFenced: Handle = async (raw) => {
    const fencingToken = String(raw.headers[fencingTokenHeader] ?? "");
    const { response, warnings } = await handle({ ...raw, url: raw.url.slice(fencedPathPrefix.length), fencingToken });
    if (response.kind !== "document" && response.kind !== "stream") return { response, warnings };
    return { response: { ...response, headers: { ...response.headers, [fencedResponseHeader]: "true" } }, warnings };
  };
  return (raw) => (isFenced(raw) ? handleFenced(raw) : handle(raw));
}

function isFenced({ method, url }: RawRequest): boolean {
  return method !== "GET" && method !== "HEAD" && url.startsWith(`${fencedPathPrefix}/`);
}

/**
 * Returns the API for one fenced request. A former holder is rejected here, before admission charges a quota or
 * allocates an address for its write.
 * @throws StatusError 400; StorageError "fenced"
 */
export async function fencedApi(api: Api, value: string): Promise<Api> {
  const token = parseFencingToken(value);
  if (token === undefined) throw new StatusError(badRequest(`${fencingTokenHeader} must be NAMESPACE/NAME/UID/HOLDER`));
  const fence = fenceOf(token);
  const { store } = api.registry;
  const cached = store.peek(fence.resource, fence.key);
  if (cached === undefined || !fence.allows(cached)) await requireFence(store, fence);
  return { ...api, registry: { ...api.registry, fence } };
}

function fenceOf({ namespace, name, uid, holderIdentity }: FencingToken): Fence {
  return {
    resource: leases,
    key: { namespace, name },
    allows: (stored) => {
      const lease = stored.object();
      return (
        textAt(objectAt(lease, "metadata"), "uid") === uid &&
        textAt(objectAt(lease, "spec"), "holderIdentity") === holderIdentity
      );
    },
  };
}

import {
  ApiError,
  apiVersionOf,
  type KubeClient,
  type KubeObject,
  type ObjectKey,
  type ResourceRef,
} from "@triarch/client";
import { OperationError } from "@triarch/reporting";

/** For a name that a peer or a stored object supplies. @throws OperationError "rejected" unless it is one segment of a path */
export function objectKey(name: string, namespace?: string): ObjectKey {
  if (/^[a-z0-9][\w.:-]*$/i.test(name)) return namespace === undefined ? { name } : { name, namespace };
  throw new OperationError("rejected", `${JSON.stringify(name.slice(0, 100))} is not the name of an object`);
}

export function hasStatus(error: unknown, statusCode: number): boolean {
  return error instanceof ApiError && error.code === statusCode;
}

/** For a request whose purpose is met if its object does not exist. @returns undefined for a 404 */
export async function ifExists<T>(request: Promise<T>): Promise<T | undefined> {
  try {
    return await request;
  } catch (error) {
    if (hasStatus(error, 404)) return undefined;
    throw error;
  }
}

/** Server-side apply of a cluster-scoped object, which takes over fields from other managers. */
export async function applyObject<T extends KubeObject>(
  kube: KubeClient,
  ref: ResourceRef,
  object: T,
  options: { readonly subresource?: string; readonly fieldManager?: string } = {},
): Promise<void> {
  const body = { apiVersion: apiVersionOf(ref), kind: ref.kind, ...object };
  const key = objectKey(object.metadata?.name ?? "");
  await kube.patch(ref, key, body, { type: "apply", force: true, fieldManager: "triarch", ...options });
}

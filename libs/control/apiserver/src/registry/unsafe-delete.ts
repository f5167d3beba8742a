// Removes a row that cannot be decrypted or decoded. Admission, finalizers and grace periods need the object, so none applies.
import { type Change, type EncodedObject, isReadable, storeKey } from "@triarch/api-storage";
import { conflict, StatusError } from "@triarch/apimachinery";
import { withStatusErrors } from "../request/failures.ts";
import { storedResource } from "../resources/stored-version.ts";
import type { DeleteRequest } from "./delete.ts";
import type { Registry } from "./registry.ts";

/** @throws StatusError 404; 409 if the object can be read */
export async function deleteUnreadable(registry: Registry, request: DeleteRequest): Promise<void> {
  const { resource, namespace, name, options } = request;
  const [stored, key] = [storedResource(resource), { namespace, name }];
  const decide = (current: EncodedObject | undefined): Change => {
    if (current === undefined || !isReadable(current)) return { kind: "delete" };
    throw readableError(request);
  };
  await withStatusErrors({ resource, name }, () =>
    registry.store.delete(stored, key, decide, { dryRun: options.dryRun, fence: registry.fence, rereads: true }),
  );
}

export function readableError({
  resource,
  namespace,
  name,
}: Pick<DeleteRequest, "resource" | "namespace" | "name">): StatusError {
  const key = storeKey(storedResource(resource), { namespace, name });
  const why = "unsafe deletion is not allowed because the object is decodable from storage";
  const error = `StorageError: invalid object, Code: 4, Key: ${key}, ResourceVersion: 0, AdditionalErrorMsg: ${why}`;
  return new StatusError(conflict(resource, name, error));
}

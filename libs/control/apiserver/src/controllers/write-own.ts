// Writes the API server's own changes to an object, under the same field manager as kube-apiserver.
import type { ResourceInfo } from "@triarch/api";
import { type JsonObject, type MutableObject, objectAt, StatusError, textAt } from "@triarch/apimachinery";
import { serverUser } from "../bootstrap/bootstrap.ts";
import type { Registry } from "../registry/registry.ts";
import { updateObject, type UpdateTarget } from "../registry/update.ts";

const serverManager = "kube-apiserver";

export interface OwnWrite {
  produce(current: JsonObject): MutableObject;
  readonly target?: UpdateTarget;
  /** The produced object already has its managed fields. */
  readonly applied?: boolean;
}

/** Does nothing if the object has been deleted. */
export async function writeOwn(
  registry: Registry,
  resource: ResourceInfo,
  object: JsonObject,
  change: OwnWrite,
): Promise<void> {
  const name = textAt(objectAt(object, "metadata"), "name");
  const { target = "status", applied = false } = change;
  try {
    await updateObject(registry, {
      resource,
      namespace: "",
      name,
      user: serverUser,
      subresource: target === "status" ? "status" : "",
      fieldManager: applied || target === "raw" ? undefined : serverManager,
      dryRun: false,
      warnings: [],
      target,
      createIfAbsent: false,
      produce: (current) => change.produce(current ?? object),
    });
  } catch (error) {
    ignoreNotFound(error);
  }
}

export function ignoreNotFound(error: unknown): void {
  if (!(error instanceof StatusError) || error.status.reason !== "NotFound") throw error;
}

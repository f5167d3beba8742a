// Reads and changes API objects.
import type { Test } from "tap";
import { applyMergePatch } from "@triarch/api";
import { objectAt, textAt, type JsonObject } from "@triarch/apimachinery";
import type { ApiClient, PatchType } from "./api-client.ts";

export function merged(object: JsonObject, patch: JsonObject): JsonObject {
  return applyMergePatch(object, patch);
}

/** Sends a patch that changes the object, so the response must have a newer resourceVersion. */
export async function changeByPatch(
  t: Test,
  api: ApiClient,
  path: string,
  ...change: readonly [patch: JsonObject, type?: PatchType]
): Promise<JsonObject> {
  const before = versionOf(await api.get(path));
  const after = await api.patch(path, ...change);
  t.ok(versionOf(after) > before, `patch of ${path}: the version grows`);
  return after;
}

const attemptsMax = 10;

/**
 * Reads and updates the object, and retries if the server itself wrote in between. @throws Error after the last retry
 */
export async function updateLatest(
  api: ApiClient,
  path: string,
  target: string,
  change: (current: JsonObject) => JsonObject,
): Promise<JsonObject> {
  for (let attempt = 1; ; attempt++) {
    const reply = await api.call("PUT", target, change(await api.get(path)));
    if (reply.code === 200) return reply.body;
    if (reply.code !== 409 || attempt === attemptsMax) throw new Error(`PUT ${target}: ${reply.code} ${reply.text}`);
  }
}

export const nameOf = (object: JsonObject): string => textAt(objectAt(object, "metadata"), "name");
export const uidOf = (object: JsonObject): string => textAt(objectAt(object, "metadata"), "uid");

export function versionOf(object: JsonObject): bigint {
  return BigInt((object["metadata"] as { readonly resourceVersion: string }).resourceVersion);
}

export const condition = (type: string): JsonObject => ({
  type,
  status: "True",
  reason: "E2E",
  message: "Set from an e2e test",
});
export const conditionsOf = (object: JsonObject): readonly JsonObject[] =>
  ((object["status"] as JsonObject)["conditions"] ?? []) as readonly JsonObject[];
export const withCondition = (object: JsonObject, type: string): JsonObject => ({
  ...object,
  status: { ...(object["status"] as JsonObject), conditions: [...conditionsOf(object), condition(type)] },
});

import { StorageError } from "./errors.ts";
import type { EncodedObject } from "./types.ts";

/** Whether an error says that a stored row cannot be decrypted or decoded. */
export function isCorruptRow(error: unknown): boolean {
  return error instanceof StorageError && error.failure.code === "corrupt";
}

/**
 * For the server's own reads that must continue past an undecodable row. Responses to clients and admission never use
 * it: there, skipping a row would hide an object or a policy.
 */
export function isReadable(item: EncodedObject): boolean {
  try {
    item.object();
    return true;
  } catch (error) {
    if (isCorruptRow(error)) return false;
    throw error;
  }
}

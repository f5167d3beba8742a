// The records of attachments that 0.1.0 wrote. Pure.
import type { NetworkList } from "./network-list.ts";

interface WithList {
  readonly list: NetworkList;
}

/**
 * 0.1.0 had only the built-in network, and did not record its list.
 * @returns undefined for an empty file, which a power cut could leave because 0.1.0 did not sync it
 */
export function parseAttachment<Stored extends object>(
  text: string,
  builtInListOf: (stored: Stored) => NetworkList,
): (Stored & WithList) | undefined {
  if (text === "") return undefined;
  const stored = JSON.parse(text) as Stored & Partial<WithList>;
  return { ...stored, list: stored.list ?? builtInListOf(stored) };
}

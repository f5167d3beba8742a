// Where members listen that have changed their address. The store can record that only with a quorum, and when a
// majority has moved there is none until they find each other, so the supervisor passes it in through a file.
import { readFileSync } from "node:fs";

/**
 * @param file JSON that maps hexadecimal member ids to peer URLs. It is read at each dial, and may be absent.
 * @returns undefined for a member that is not in it
 */
export function movedPeerUrl(file: string, memberId: bigint): string | undefined {
  try {
    const url = (JSON.parse(readFileSync(file, "utf8")) as Record<string, unknown>)[memberId.toString(16)];
    return typeof url === "string" ? url : undefined;
  } catch {
    return undefined;
  }
}

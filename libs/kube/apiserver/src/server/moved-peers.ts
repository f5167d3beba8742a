// Reads the new peer URLs of members whose address has changed. The store needs a quorum to record a new URL, and if a
// majority has moved there is no quorum until they reconnect. The supervisor therefore passes the URLs in a file.
import type { Platform } from "@triarch/platform";

/**
 * @param file JSON that maps hexadecimal member ids to peer URLs. It is read at each dial, and may be absent.
 * @returns undefined if the file does not list the member
 */
export function movedPeerUrl(platform: Platform, file: string, memberId: bigint): string | undefined {
  try {
    const url = (JSON.parse(platform.files.readFileSync(file, "utf8")) as Record<string, unknown>)[
      memberId.toString(16)
    ];
    return typeof url === "string" ? url : undefined;
  } catch {
    return undefined;
  }
}

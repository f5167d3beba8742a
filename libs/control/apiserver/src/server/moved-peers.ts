// Reads the new peer URLs of members whose address has changed. The store needs a quorum to record a new URL, and if a
// majority has moved there is no quorum until they reconnect. The supervisor therefore passes the URLs in a file.
import type { Platform } from "@triarch/platform";

/**
 * @param file JSON that maps hexadecimal member ids to peer URLs. It is read at each dial, and may be absent.
 * @returns undefined if the file does not list the member
 */
export function movedPeerUrl(platform: Platform, file: string, memberId: bigint): string | undefined {
  return urlsIn(readUrlsFile(platform, file)).get(memberId);
}

/** The file's field `members` has the same form. It lists all members, and overrides nothing. */
export function knownMembers(platform: Platform, file: string): ReadonlyMap<bigint, string> {
  return urlsIn(readUrlsFile(platform, file)["members"]);
}

function readUrlsFile({ files }: Platform, file: string): Readonly<Record<string, unknown>> {
  try {
    return Object(JSON.parse(files.readFileSync(file, "utf8"))) as Record<string, unknown>;
  } catch {
    return {};
  }
}

function urlsIn(table: unknown): ReadonlyMap<bigint, string> {
  const urls = new Map<bigint, string>();
  for (const [id, url] of Object.entries(Object(table) as Record<string, unknown>)) {
    if (/^[0-9a-f]+$/.test(id) && typeof url === "string") urls.set(BigInt(`0x${id}`), url);
  }
  return urls;
}

import { once } from "node:events";
import type { Writable } from "node:stream";

/**
 * Writes a part of a response, and leaves it open. `pipeline` with `end: false` ignores an abort while the response is
 * full, which it stays for minutes if the server that relays it has lost its power.
 * @throws AbortError
 */
export async function writeBody(chunks: AsyncIterable<Buffer>, response: Writable, signal: AbortSignal): Promise<void> {
  for await (const chunk of chunks) if (!response.write(chunk)) await once(response, "drain", { signal });
}

// Compresses large responses for clients that accept gzip, as kubectl does.
import type { IncomingHttpHeaders } from "node:http";
import { listPartBytes, releasePart } from "../codec/part-buffers.ts";
import { awaited, type BodyPart } from "../request/response.ts";
import { deflatedBlocksLater, gzipHeader, GzipTrailer } from "./gzip-blocks.ts";

/** Smaller responses are not compressed. The threshold is Kubernetes'. */
export const compressedBytesMin = 128 * 1024;

export const compressedHeaders = { "content-encoding": "gzip", vary: "Accept-Encoding" } as const;

/** One part is compressed on another thread while the next is encoded. */
export function* gzipParts(parts: Iterable<BodyPart>): Generator<BodyPart> {
  const trailer = new GzipTrailer();
  let previous: Promise<Uint8Array> = Promise.resolve(gzipHeader);
  for (const part of parts) {
    if (part instanceof Promise || part.length === 0) {
      yield part;
      continue;
    }
    for (let offset = 0; offset < part.length;) {
      // A part of a list is a little longer than `listPartBytes`. A whole document can be much longer.
      const end = part.length - offset < 2 * listPartBytes ? part.length : offset + listPartBytes;
      const chunk = part.subarray(offset, end);
      trailer.add(chunk);
      const next = deflatedBlocksLater(chunk);
      // The error is thrown below, unless the client has gone by then.
      next.then(() => chunk.length === part.length && releasePart(part)).catch(() => undefined);
      yield yield* awaited(previous);
      [previous, offset] = [next, end];
    }
  }
  yield yield* awaited(previous);
  yield trailer.bytes();
}

/** Whether the client accepts gzip. `gzip;q=0` means that it does not. */
export function acceptsGzip(headers: IncomingHttpHeaders): boolean {
  return (headers["accept-encoding"] ?? "")
    .toString()
    .split(",")
    .some((coding) => {
      const [name = "", ...parameters] = coding.split(";").map((part) => part.trim().toLowerCase());
      return name === "gzip" && !parameters.some((parameter) => /^q=0(\.0*)?$/.test(parameter));
    });
}

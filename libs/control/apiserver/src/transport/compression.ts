// Compresses large responses for clients that accept gzip, as kubectl does.
import type { IncomingHttpHeaders } from "node:http";
import { createGzip, type Gzip } from "node:zlib";

/** Smaller responses are not compressed. The threshold and the fast compression level match Kubernetes. */
export const compressedBytesMin = 128 * 1024;
const level = 1;

export const compressedHeaders = { "content-encoding": "gzip", vary: "Accept-Encoding" } as const;

export function gzip(): Gzip {
  return createGzip({ level });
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

// A model of one S3 bucket, with the requests that backups send. It checks no signature.
import { createHash } from "node:crypto";
import type { IncomingMessage, Server } from "node:http";
import { buffer } from "node:stream/consumers";
import type { Platform } from "@triarch/platform";

interface Reply {
  readonly statusCode?: number;
  readonly body?: string | Buffer;
}

const pageSizeMax = 1_000;

/** @returns a server that is not listening yet */
export function serveBucket({ network }: Platform, bucket: Bucket): Server {
  return network.createHttpServer({}, (request, response) => {
    buffer(request).then(
      (content) => {
        const { statusCode = 200, body = "" } = bucket.handle(request, content);
        response.writeHead(statusCode, { etag: '"1"', "content-length": Buffer.byteLength(body) }).end(body);
      },
      () => response.destroy(),
    );
  });
}

export class Bucket {
  readonly #objects = new Map<string, Buffer>();
  readonly #uploads = new Map<string, { readonly key: string; readonly parts: Buffer[] }>();
  #uploadCount = 0;

  /** Of every object's name and content. */
  digest(): string {
    const hash = createHash("sha256");
    for (const [key, content] of this.#objects) hash.update(key).update(content);
    return hash.digest("hex");
  }

  handle({ method, url = "" }: IncomingMessage, content: Buffer): Reply {
    const { pathname, searchParams: query } = new URL(url, "http://bucket");
    const key = decodeURIComponent(pathname).split("/").slice(2).join("/");
    const uploadId = query.get("uploadId");
    if (uploadId !== null) return this.#continueUpload(method, uploadId, Number(query.get("partNumber")), content);
    if (query.has("uploads")) return method === "POST" ? this.#beginUpload(key) : this.#listUploads(query);
    if (key === "") return this.#list(query);
    if (method === "PUT") this.#objects.set(key, content);
    if (method === "DELETE") this.#objects.delete(key);
    if (method !== "GET") return {};
    const body = this.#objects.get(key);
    return body === undefined ? missing("NoSuchKey") : { body };
  }

  #list(query: URLSearchParams): Reply {
    const [prefix, after] = [query.get("prefix") ?? "", query.get("continuation-token") ?? ""];
    const isListed = (key: string): boolean =>
      key > after && key.startsWith(prefix) && !key.includes("/", prefix.length);
    const keys = [...this.#objects.keys()].filter(isListed).sort();
    const page = keys.slice(0, Number(query.get("max-keys") ?? pageSizeMax));
    const entries = page.map((key) =>
      xml("Contents", xml("Key", key), xml("Size", String(this.#objects.get(key)?.length))),
    );
    const next = page.length < keys.length ? xml("NextContinuationToken", page.at(-1) ?? "") : "";
    return { body: xml("ListBucketResult", ...entries, next) };
  }

  #beginUpload(key: string): Reply {
    const id = String(++this.#uploadCount);
    this.#uploads.set(id, { key, parts: [] });
    return { body: xml("InitiateMultipartUploadResult", xml("UploadId", id)) };
  }

  #listUploads(query: URLSearchParams): Reply {
    const open = [...this.#uploads].filter(([, { key }]) => key.startsWith(query.get("prefix") ?? ""));
    const entries = open.map(([id, { key }]) => xml("Upload", xml("Key", key), xml("UploadId", id)));
    return { body: xml("ListMultipartUploadsResult", ...entries) };
  }

  #continueUpload(method: string | undefined, id: string, partNumber: number, content: Buffer): Reply {
    const upload = this.#uploads.get(id);
    if (upload === undefined) return missing("NoSuchUpload");
    if (method === "PUT") {
      upload.parts[partNumber - 1] = content;
      return {};
    }
    this.#uploads.delete(id);
    if (method === "DELETE") return { statusCode: 204 };
    this.#objects.set(upload.key, Buffer.concat(upload.parts));
    return { body: xml("CompleteMultipartUploadResult", xml("Key", upload.key)) };
  }
}

function missing(code: string): Reply {
  return { statusCode: 404, body: xml("Error", xml("Code", code), xml("Message", "it does not exist")) };
}

/** The names of backups have no character that XML reserves. */
function xml(name: string, ...children: readonly string[]): string {
  return `<${name}>${children.join("")}</${name}>`;
}

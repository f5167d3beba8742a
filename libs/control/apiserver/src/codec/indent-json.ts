// Pretty-printing. As with kube-apiserver, curl, wget, browsers and requests with `?pretty=1` get indented JSON. The
// indenter works byte by byte, so a list of any length is still streamed.
import type { ApiResponse, BodyPart, DocumentResponse } from "../request/response.ts";

const interactiveAgents = /^(curl|Wget|Mozilla\/5\.0)/;
const trueValues: ReadonlySet<string> = new Set(["1", "t", "T", "true", "TRUE", "True"]);

export function wantsIndentation(query: URLSearchParams, userAgent: string | undefined): boolean {
  const pretty = query.get("pretty") ?? "";
  return pretty === "" ? interactiveAgents.test(userAgent ?? "") : trueValues.has(pretty);
}

/** Indents JSON documents and returns other responses unchanged. */
export function indentResponse(response: ApiResponse): ApiResponse {
  if (response.kind !== "document" || !response.contentType.startsWith("application/json")) return response;
  return { ...response, body: indentBody(response.body) };
}

/** Indentation can multiply the size by fifty, so longer input is indented while it is sent. */
const sliceBytesMax = 64 * 1024;

function indentBody(body: DocumentResponse["body"]): DocumentResponse["body"] {
  if (typeof body === "string") return indentBody(Buffer.from(body));
  if ("parts" in body) return { parts: () => indentedParts(body.parts()) };
  return body.length <= sliceBytesMax ? new JsonIndenter().part(body) : { parts: () => indentedParts([body]) };
}

/** An empty part lets other requests run. */
function* indentedParts(parts: Iterable<BodyPart>): Generator<BodyPart> {
  const indenter = new JsonIndenter();
  const pause = new Uint8Array(0);
  for (const part of parts) {
    if (part instanceof Promise) {
      yield part;
      continue;
    }
    for (let at = 0; at < part.length; at += sliceBytesMax) {
      yield indenter.part(part.subarray(at, at + sliceBytesMax));
      yield pause;
    }
    if (part.length === 0) yield pause;
  }
}

const [quote, backslash, comma, colon, lineFeed, space] = [0x22, 0x5c, 0x2c, 0x3a, 0x0a, 0x20];
const [openBrace, closeBrace, openBracket, closeBracket] = [0x7b, 0x7d, 0x5b, 0x5d];

/** Deeper levels are not indented further, because that would multiply the size of the response. */
const indentedDepthMax = 48;

/** Indents compact JSON by two spaces per level. The input may be split at any byte. */
export class JsonIndenter {
  #depth = 0;
  #isText = false;
  #isEscaped = false;
  /** The last byte opened a bracket, so an empty object or array can close on the same line. */
  #isFresh = false;
  #out: Uint8Array = new Uint8Array(0);
  #at = 0;

  part(json: Uint8Array): Uint8Array {
    this.#out = new Uint8Array(2 * json.length + 64);
    this.#at = 0;
    for (const byte of json) this.#take(byte);
    return this.#out.subarray(0, this.#at);
  }

  #take(byte: number): void {
    if (this.#isText) {
      this.#isText = this.#isEscaped || byte !== quote;
      this.#isEscaped = !this.#isEscaped && byte === backslash;
      return this.#put(byte);
    }
    const closes = byte === closeBrace || byte === closeBracket;
    if (closes) this.#depth -= 1;
    if (closes !== this.#isFresh) this.#newLine();
    this.#isFresh = byte === openBrace || byte === openBracket;
    if (this.#isFresh) this.#depth += 1;
    this.#isText = byte === quote;
    this.#put(byte);
    if (byte === comma) this.#newLine();
    else if (byte === colon) this.#put(space);
  }

  #newLine(): void {
    this.#put(lineFeed);
    const width = 2 * Math.max(0, Math.min(this.#depth, indentedDepthMax));
    this.#reserve(width);
    this.#out.fill(space, this.#at, this.#at + width);
    this.#at += width;
  }

  #reserve(bytes: number): void {
    if (this.#at + bytes <= this.#out.length) return;
    const larger = new Uint8Array(2 * this.#out.length + bytes);
    larger.set(this.#out);
    this.#out = larger;
  }

  #put(byte: number): void {
    this.#reserve(1);
    this.#out[this.#at++] = byte;
  }
}

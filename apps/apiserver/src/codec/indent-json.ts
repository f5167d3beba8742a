// Pretty-printing: curl, wget and browsers get indented JSON, as from kube-apiserver, and so does a client that
// requests it (`?pretty=1`). Bytes go through one by one, so that a list of any length is still made while it leaves.
import type { Answer, DocumentAnswer } from "../request/answer.ts";

const peoplesPrograms = /^(curl|Wget|Mozilla\/5\.0)/;
const truths: ReadonlySet<string> = new Set(["1", "t", "T", "true", "TRUE", "True"]);

export function isForPeople(query: URLSearchParams, userAgent: string | undefined): boolean {
  const asked = query.get("pretty") ?? "";
  return asked === "" ? peoplesPrograms.test(userAgent ?? "") : truths.has(asked);
}

/** Documents in JSON, indented; all else as it is. */
export function indentAnswer(answer: Answer): Answer {
  if (answer.kind !== "document" || !answer.contentType.startsWith("application/json")) return answer;
  return { ...answer, body: indentBody(answer.body) };
}

function indentBody(body: DocumentAnswer["body"]): DocumentAnswer["body"] {
  const indenter = new JsonIndenter();
  if (typeof body === "string") return indenter.part(Buffer.from(body));
  if (!("parts" in body)) return indenter.part(body);
  return {
    *parts() {
      for (const part of body.parts()) yield part.length === 0 ? part : indenter.part(part);
    },
  };
}

const [quote, backslash, comma, colon, lineFeed, space] = [0x22, 0x5c, 0x2c, 0x3a, 0x0a, 0x20];
const [openBrace, closeBrace, openBracket, closeBracket] = [0x7b, 0x7d, 0x5b, 0x5d];

/** Compact JSON in, in any pieces; the same with two spaces for each level out. */
export class JsonIndenter {
  #depth = 0;
  #isText = false;
  #isEscaped = false;
  /** A bracket was opened, and nothing has come since: it may be closed on the same line. */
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
    for (let i = 0; i < 2 * this.#depth; i++) this.#put(space);
  }

  #put(byte: number): void {
    if (this.#at === this.#out.length) {
      const larger = new Uint8Array(2 * this.#out.length);
      larger.set(this.#out);
      this.#out = larger;
    }
    this.#out[this.#at++] = byte;
  }
}

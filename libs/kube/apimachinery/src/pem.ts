// PEM as Go's `encoding/pem` reads and writes it. Text between blocks, and blocks that are malformed, are skipped.
import { Base64Error, base64Bytes } from "./base64.ts";

export interface PemBlock {
  /** `CERTIFICATE`, `CERTIFICATE REQUEST`, … */
  readonly label: string;
  /** Lines like `Proc-Type: …` before the content. */
  readonly hasHeaders: boolean;
  readonly bytes: Uint8Array;
}

const [begin, end, dashes] = ["-----BEGIN ", "-----END ", "-----"];

/** Cost: O(length of the text), whatever it holds. */
export function decodePem(text: string): readonly PemBlock[] {
  const blocks: PemBlock[] = [];
  let open: { readonly label: string; hasHeaders: boolean; body: string } | undefined;
  for (const line of text.split("\n").map((untrimmed) => untrimmed.trimEnd())) {
    if (line.startsWith(begin)) {
      const label = line.slice(begin.length, -dashes.length);
      open = line.endsWith(dashes) ? { label, hasHeaders: false, body: "" } : undefined;
    } else if (open === undefined) continue;
    else if (line.startsWith(end)) {
      const bytes = line === `${end}${open.label}${dashes}` ? bytesOf(open.body) : undefined;
      if (bytes !== undefined) blocks.push({ label: open.label, hasHeaders: open.hasHeaders, bytes });
      open = undefined;
    } else if (open.body === "" && line.includes(":")) open.hasHeaders = true;
    else open.body += `${line}\n`;
  }
  return blocks;
}

/** One block without headers, with a final line break. */
export function encodePem(label: string, bytes: Uint8Array): string {
  const lines = bytes.toBase64().match(/.{1,64}/g) ?? [];
  return [`${begin}${label}${dashes}`, ...lines, `${end}${label}${dashes}`, ""].join("\n");
}

function bytesOf(body: string): Uint8Array | undefined {
  try {
    return base64Bytes(body.replaceAll(/[ \t]/g, ""));
  } catch (error) {
    if (error instanceof Base64Error) return undefined;
    throw error;
  }
}

import { createHash } from "node:crypto";
import { gunzipSync } from "node:zlib";
import t from "tap";
import { gzipParts } from "../src/transport/compression.ts";

const sizeBytes = 256 * 1024;
const random = (bytes: number) => createHash("shake256", { outputLength: bytes }).digest();
const parts = {
  text: Buffer.from(Array.from({ length: sizeBytes / 16 }, (_, at) => `{"name":"${at}"},`).join("")),
  random: random(sizeBytes),
  base64: Buffer.from(random(sizeBytes).toString("base64")),
  certificates: Buffer.from(random(1_200).toString("base64").repeat(160)),
};

async function compress(...given: Uint8Array[]): Promise<Buffer> {
  const chunks: Uint8Array[] = [];
  for (const part of gzipParts(given)) {
    if (part instanceof Promise) await part;
    else chunks.push(part);
  }
  return Buffer.concat(chunks);
}

t.test("each part shrinks as far as its content allows", async (t) => {
  const ratiosMax = { text: 0.3, random: 1.001, base64: 0.77, certificates: 0.05 };
  for (const [name, part] of Object.entries(parts)) {
    const packed = await compress(part);
    t.ok(gunzipSync(packed).equals(part), name);
    t.ok(packed.length / part.length < ratiosMax[name as keyof typeof parts], `${name}: ${packed.length} bytes`);
  }
});

t.test("parts of every kind and size form one stream", async (t) => {
  const all = Buffer.concat(Object.values(parts));
  const mixed = [parts.random, new Uint8Array(0), Buffer.from("x"), all, parts.base64, parts.text];
  t.ok(gunzipSync(await compress(...mixed)).equals(Buffer.concat(mixed)));
  t.equal(gunzipSync(await compress()).length, 0);
});

import { randomBytes } from "node:crypto";
import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { gzipSync } from "node:zlib";
import t from "tap";
import { systemPlatform as platform } from "@triarch/platform";
import { ageEncrypter, bundleArchive, generateAgeKey, gzipped, unpackSnapshot, writeChunks } from "../../src/index.ts";

const folder = t.testdir({});
const [plain, packed, keyFile] = [join(folder, "plain"), join(folder, "packed"), join(folder, "key")];
const options = {
  scratchDir: join(folder, "scratch"),
  keyFile,
};

t.test("a bundle opens only with its key, and only if it is intact", async (t) => {
  const content = randomBytes(300_000).fill(0, 0, 512);
  const key = await generateAgeKey();
  const attachments = new Map([["pki/ca.crt", Buffer.from("ca")]]);
  await writeFile(plain, content);
  await writeChunks(
    packed,
    (await ageEncrypter([key.recipient]))(gzipped(bundleArchive(plain, attachments, { platform }))),
    { platform },
  );
  await t.rejects(unpackSnapshot(packed, { ...options, keyFile: undefined }, { platform }), /pass --key-file/);
  await writeFile(keyFile, (await generateAgeKey()).content);
  await t.rejects(unpackSnapshot(packed, options, { platform }), /does not decrypt it/);
  await writeFile(keyFile, `\ufeff${key.content.replaceAll("\n", "\r\n")}`, "utf16le");
  const unpacked = await unpackSnapshot(packed, options, { platform });
  t.ok(content.equals(await readFile(unpacked.file)));
  t.same(unpacked.attachments, attachments);
  const good = await readFile(packed);
  for (const damaged of [good.subarray(0, -1), Buffer.from(good).fill(0, 100_000, 100_032)]) {
    await writeFile(packed, damaged);
    await t.rejects(unpackSnapshot(packed, options, { platform }), /unpacking the age file failed/);
  }
});

t.test("expansion and nesting are bounded", async (t) => {
  let archive = gzipSync(Buffer.alloc(4_000_000));
  await writeFile(packed, archive);
  await t.rejects(unpackSnapshot(packed, { ...options, sizeBytesMax: 1_000_000 }, { platform }), /past the quota/);
  await writeFile(packed, archive.subarray(0, 100));
  await t.rejects(unpackSnapshot(packed, options, { platform }), /unexpected end/);
  for (let i = 0; i < 8; i++) archive = gzipSync(archive);
  await writeFile(packed, archive);
  await t.rejects(unpackSnapshot(packed, options, { platform }), /nested archives/);
});

import { execFileSync } from "node:child_process";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import t from "tap";
import { systemPlatform } from "@triarch/platform";
import {
  ageDecrypter,
  generateAgeKey,
  isTransientKeyFile,
  protectionOf,
  readSnapshotKey,
  recipientsOf,
  withoutReplacedKeys,
} from "../../src/index.ts";

const [key, other] = [await generateAgeKey(), await generateAgeKey()];
const folder = t.testdir();
const hex = "0f".repeat(32);

async function saved(content: string | Buffer): Promise<string> {
  await writeFile(join(folder, "key"), content, { mode: 0o600 });
  return join(folder, "key");
}

const storedForms: Readonly<Record<string, (text: string) => string | Buffer>> = {
  "on one line": (text) => text.replaceAll("\n", " "),
  "without its line breaks": (text) => text.replaceAll("\n", ""),
  "in quotes": (text) => `"${text.trim()}"`,
  "with quoted lines": (text) => text.replaceAll(/.+/g, "'$&'"),
  "with spaces": (text) => text.replaceAll(/.+/g, " $& \u00a0\t"),
  "with CRLF and a BOM": (text) => `\ufeff${text.replaceAll("\n", "\r\n")}`,
  "in UTF-16": (text) => Buffer.from(`\ufeff${text}`, "utf16le"),
};

for (const [form, store] of Object.entries(storedForms)) {
  t.test(`keys ${form}`, async (t) => {
    t.same(await recipientsOf(await saved(store(key.content + other.content)), { platform: systemPlatform }), [
      key.recipient,
      other.recipient,
    ]);
    t.same(await protectionOf(await saved(store(`${key.recipient}\n`)), { platform: systemPlatform }), {
      recipients: [key.recipient],
    });
    t.same(
      (await readSnapshotKey(await saved(store(`${hex}\n`)), { platform: systemPlatform })).key,
      Buffer.from(hex, "hex"),
    );
  });
}

t.test("a key in JSON is found, one that was commented out is not used, and a cut one is not quoted", async (t) => {
  t.same(await recipientsOf(await saved(JSON.stringify({ password: key.content })), { platform: systemPlatform }), [
    key.recipient,
  ]);
  t.same(
    await recipientsOf(await saved(other.content.replace("AGE", "# AGE") + key.content), { platform: systemPlatform }),
    [key.recipient],
  );
  await t.rejects(recipientsOf(await saved(key.content.slice(0, -5)), { platform: systemPlatform }), {
    message: /^the age key in \S+ is damaged$/,
  });
});

t.test("a pipe is read once, however often its key is needed", async (t) => {
  const piped = (name: string, content: string): string => {
    execFileSync("mkfifo", ["--mode=644", join(folder, name)]);
    writeFile(join(folder, name), content).catch((error: unknown) => t.error(error));
    return join(folder, name);
  };
  const age = piped("age", key.content);
  const [protection] = await Promise.all([
    protectionOf(age, { platform: systemPlatform }),
    ageDecrypter(age, { platform: systemPlatform }),
  ]);
  t.same(
    [protection, await recipientsOf(age, { platform: systemPlatform })],
    [{ recipients: [key.recipient] }, [key.recipient]],
  );
  const sealing = piped("hex", hex);
  t.same(await protectionOf(sealing, { platform: systemPlatform }), { keyFile: sealing });
  t.same((await readSnapshotKey(sealing, { platform: systemPlatform })).key, Buffer.from(hex, "hex"));
  await t.rejects(recipientsOf(piped("empty", ""), { platform: systemPlatform }), /yields nothing/);
  await t.rejects(recipientsOf("/dev/zero", { platform: systemPlatform }), /more than 1 MiB/);
  const paths = [age, "/dev/stdin", "/dev/fd/63", await saved(hex), join(folder, "only-on-the-servers")];
  t.same(await Promise.all(paths.map((path) => isTransientKeyFile(path, { platform: systemPlatform }))), [
    true,
    true,
    true,
    false,
    false,
  ]);
});

t.test("the current recovery key takes the place of each that it replaced", async (t) => {
  const recovery = { recipient: "third", retired: ["first", "second"] };
  t.same(withoutReplacedKeys(["own", "third", "first"], recovery), ["own", "third"]);
  t.same(withoutReplacedKeys(["second"], recovery), ["third"]);
  t.same(withoutReplacedKeys(["own"], recovery), ["own"]);
});

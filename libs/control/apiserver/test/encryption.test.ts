import { writeFileSync } from "node:fs";
import { join } from "node:path";
import t from "tap";
import { systemClock } from "@triarch/base";
import { parseEncryptionConfiguration } from "@triarch/encryption";
import { memoryStore } from "@triarch/etcd-server";
import { systemPlatform } from "@triarch/platform";
import { liveEncryption } from "../src/server/live-encryption.ts";
import { startTestServer } from "./support/test-server.ts";

const secrets = "/api/v1/namespaces/default/secrets";
const keys = (name: string) => ({ keys: [{ name, secret: Buffer.alloc(32, name).toString("base64") }] });

t.test("Secrets are encrypted, and an unchanged update moves them to the first key", async (t) => {
  const memory = memoryStore({ clock: systemClock });
  const start = async (...providers: object[]) => {
    const text = JSON.stringify({
      apiVersion: "apiserver.config.k8s.io/v1",
      kind: "EncryptionConfiguration",
      resources: [{ resources: ["secrets"], providers }],
    });
    const server = await startTestServer({ memory, encryption: parseEncryptionConfiguration(text, "test") });
    t.teardown(() => server.close());
    return server.call;
  };
  const stored = async () =>
    Buffer.from((await memory.get("/registry/secrets/default/pin")).rows[0]?.value ?? []).toString("latin1");
  const data = { pin: "MTIzNDU2" };
  const plain = await start({ identity: {} });
  await plain("POST", secrets, { metadata: { name: "pin" }, data });
  t.match(await stored(), data.pin);
  let previous: object = { identity: {} };
  for (const provider of ["aescbc", "aesgcm", "secretbox"]) {
    const current = { [provider]: keys("k") };
    const call = await start(current, previous);
    const { body } = await call("PUT", `${secrets}/pin`, (await call("GET", `${secrets}/pin`)).body);
    t.match((await call("GET", secrets)).body, { items: [{ data }] });
    t.match(await stored(), `k8s:enc:${provider}:v1:k:`);
    t.notMatch(await stored(), data.pin);
    t.same((await call("PUT", `${secrets}/pin`, body)).body, body, "a current object is not written again");
    previous = current;
  }
  t.match(await plain("GET", `${secrets}/pin`), { statusCode: 500, text: /encrypted with secretbox key/ });
});

t.test("an empty patch moves a cached Secret to a key that was loaded without a restart", async (t) => {
  const encryptionKeysFile = join(t.testdir(), "keys.json");
  const writeKeys = (...names: string[]): void => {
    const resources = [{ resources: ["secrets"], providers: names.map((name) => ({ aesgcm: keys(name) })) }];
    const file = { apiVersion: "apiserver.config.k8s.io/v1", kind: "EncryptionConfiguration", resources };
    writeFileSync(encryptionKeysFile, JSON.stringify(file));
  };
  writeKeys("old");
  const reloads: ((contents: string[]) => void)[] = [];
  const transformerOf = liveEncryption(
    systemPlatform,
    { encryptionKeysFile },
    { watch: (_, apply) => void reloads.push(apply) },
  );
  const server = await startTestServer({ transformerOf });
  t.teardown(() => server.close());
  await server.call("POST", secrets, { metadata: { name: "pin" } });
  await server.call("GET", secrets);
  const touchWith = async (...names: string[]) => {
    writeKeys(...names);
    for (const reload of reloads) reload([]);
    await server.call("PATCH", `${secrets}/pin`, {}, { "content-type": "application/merge-patch+json" });
    const [row] = (await server.store.get("/registry/secrets/default/pin")).rows;
    return {
      key: Buffer.from(row?.value ?? [])
        .toString("latin1")
        .split(":")[4],
      revision: row?.modRevision,
    };
  };
  const before = await touchWith("old");
  t.same(await touchWith("old", "new"), before, "a second key changes nothing");
  const after = await touchWith("new", "old");
  t.same([before.key, after.key], ["old", "new"]);
  t.same(await touchWith("new"), after);
});

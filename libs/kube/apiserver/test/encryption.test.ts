import t from "tap";
import { systemClock } from "@triarch/base";
import { parseEncryptionConfiguration } from "@triarch/encryption";
import { memoryStore } from "@triarch/etcd-server";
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

import t from "tap";
import { decryptValue, encryptionOf, parseEncryptionConfiguration, transformerFor } from "@triarch/encryption";
// Values that kube-apiserver 1.34 stored with a key of 32 zero bytes.
import recorded from "./kubernetes-values.json" with { type: "json" };

const keys = [{ name: "k", secret: Buffer.alloc(32).toString("base64") }];
const text = (...resources: object[]) =>
  JSON.stringify({ apiVersion: "apiserver.config.k8s.io/v1", kind: "EncryptionConfiguration", resources });
const parse = (...rules: object[]) => parseEncryptionConfiguration(text(...rules), "file");
const names = ["aescbc", "aesgcm", "secretbox"];
const all = { resources: ["*.*"], providers: names.map((name) => ({ [name]: { keys } })) };
const secrets = { group: "", resource: "secrets" };

t.test("values written by Kubernetes are decrypted", async (t) => {
  t.same(
    recorded.map(({ value }) => encryptionOf(Buffer.from(value, "base64"))?.provider),
    names,
  );
  for (const { key, value } of recorded) {
    t.match(Buffer.from(decryptValue(parse(all), key, Buffer.from(value, "base64"))).toString(), key.split("/").at(-1));
  }
});

t.test("values of every block alignment round-trip, and truncated ones are rejected", async (t) => {
  for (const provider of all.providers) {
    const transformer = transformerFor(parse({ ...all, providers: [provider] }), secrets);
    for (let length = 0; length <= 17; length++) {
      const stored = transformer.toStorage("/a", Buffer.alloc(length, length));
      t.ok(Buffer.alloc(length, length).equals(transformer.fromStorage("/a", stored).value));
      t.throws(() => transformer.fromStorage("/a", stored.subarray(0, -1)), /damaged/);
    }
  }
});

t.test("the first matching rule applies, and mistakes are named", async (t) => {
  const exempt = { resources: ["*."], providers: [{ identity: {} }] };
  const plain = Buffer.from("{}");
  t.equal(transformerFor(parse(exempt, all), secrets).toStorage("/a", plain), plain);
  t.throws(() => transformerFor(parse(all), secrets).fromStorage("/a", plain), /identity/);
  const withProviders = (...providers: object[]) => parse({ ...all, providers });
  t.same(
    withProviders({ aesgcm: { keys }, aescbc: null }, { identity: null }),
    withProviders({ aesgcm: { keys } }, { identity: {} }),
  );
  t.throws(() => parse(all, exempt), /masked/);
  const kms = (fields: object) => ({ kms: { apiVersion: "v2", name: "a", endpoint: "unix:///a", ...fields } });
  for (const [field, value] of Object.entries({
    apiVersion: "v1",
    name: "a:b",
    endpoint: "tcp://a",
    timeout: "0s",
    cachesize: 1,
  }))
    t.throws(() => parse({ ...all, providers: [kms({ [field]: value })] }), new RegExp(field));
  t.throws(() => parse({ ...all, providers: [kms({}), kms({ endpoint: "unix:///b" })] }), /two KMS providers/);
  t.throws(
    () => parse({ ...all, providers: [{ aesgcm: { keys: [{ name: "k", secret: "AA==" }] } }] }),
    /keys\[0\].secret/,
  );
  t.same(parseEncryptionConfiguration(Buffer.from(`\ufeff${text(all)}\r\n`, "utf16le"), "file"), parse(all));
});

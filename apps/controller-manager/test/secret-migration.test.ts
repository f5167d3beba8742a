// A StorageVersionMigration of Secrets after the encryption key of a running API server has changed.
import t from "tap";
import type { StorageVersionMigration } from "@triarch/apimachinery";
import { resourceRefs } from "@triarch/client";
import { parseEncryptionConfiguration, transformerFor, type Transformer } from "@triarch/encryption";
import { withVirtualCluster } from "./support/virtual-cluster.ts";

function withKeys(...names: string[]): Transformer {
  const keys = names.map((name) => ({ name, secret: Buffer.alloc(32, name).toString("base64") }));
  const resources = [{ resources: ["secrets"], providers: [{ aesgcm: { keys } }] }];
  const file = { apiVersion: "apiserver.config.k8s.io/v1", kind: "EncryptionConfiguration", resources };
  return transformerFor(parseEncryptionConfiguration(JSON.stringify(file), "keys"), resourceRefs.secrets);
}

let current = withKeys("old");
/** Behaves like the API server's transformer of a keys file, which has a test of its own. */
const replaceable: Transformer = {
  toStorage: (storeKey, plaintext) => current.toStorage(storeKey, plaintext),
  fromStorage: (storeKey, stored) => {
    const reader = current;
    return { ...reader.fromStorage(storeKey, stored), isStaleNow: () => reader !== current };
  },
};
const transformerOf = (resource: { readonly group: string; readonly resource: string }) =>
  resource.resource === "secrets" ? replaceable : transformerFor(undefined, resource);

t.setTimeout(120_000);
await withVirtualCluster({ transformerOf }, async ({ client, until, storedRows }) => {
  const storedKeys = async () => (await storedRows("/registry/secrets/default/")).map((row) => row.split(":")[4]);
  for (const name of ["a", "b"])
    await client.create(resourceRefs.secrets, { metadata: { namespace: "default", name }, stringData: { pin: name } });
  await client.list(resourceRefs.secrets);
  current = withKeys("new", "old");
  t.same(await storedKeys(), ["old", "old"]);
  const ref = resourceRefs.storageVersionMigrations;
  await client.create(ref, { metadata: { name: "m" }, spec: { resource: { group: "", resource: "secrets" } } });
  await until(async () => {
    const { status } = await client.get<StorageVersionMigration>(ref, { name: "m" });
    return status?.conditions?.some(({ type }) => type === "Succeeded") === true;
  });
  t.same(await storedKeys(), ["new", "new"]);
});

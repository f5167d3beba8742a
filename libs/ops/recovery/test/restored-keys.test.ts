import { mkdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import t from "tap";
import { utf8, utf8Text } from "@triarch/base";
import { parseEncryptionConfiguration, transformerFor, type EncryptionConfiguration } from "@triarch/encryption";
import {
  clusterPaths,
  newClusterSpec,
  newSecretsKey,
  rootCredentials,
  secretsKeysIn,
  secretsKeysText,
  writeKeyring,
} from "@triarch/host-files";
import { emptyKeyring, type Keyring, type SecretsKey } from "@triarch/plans";
import { systemPlatform } from "@triarch/platform";
import { withKeyring } from "../src/source/bundle.ts";
import { restoredKeys } from "../src/restore/restored-keys.ts";

const [first, second] = [newSecretsKey({ platform: systemPlatform }), newSecretsKey({ platform: systemPlatform })];
const keyringOf = (serial: number, ...keys: SecretsKey[]): Keyring => ({
  ...emptyKeyring,
  serial,
  secrets: { keys, current: keys.at(-1)?.name },
});
const spec = newClusterSpec(
  { masters: 1, workers: 0, runtime: "hollow", basePort: 6443 },
  { platform: systemPlatform },
);
const bundleOf = (clusterId: string, keyring: Keyring) =>
  new Map([
    ["manifest.json", utf8(JSON.stringify({ formatVersion: 1, clusterId, settings: {} }))],
    ["pki/keyring.json", utf8(JSON.stringify(keyring))],
  ]);

t.test("a restore keeps the newer keyring, and every key of Secrets", async (t) => {
  const paths = clusterPaths(t.testdir());
  const directory = { kind: "local", paths, spec } as const;
  const present = keyringOf(4, first, second);
  await writeKeyring(paths.pki, present, { platform: systemPlatform });
  t.same((await restoredKeys(systemPlatform, directory, new Map(), {})).keyring, present, "a plain snapshot");
  t.same(
    (await restoredKeys(systemPlatform, directory, bundleOf(spec.clusterId, keyringOf(1, first)), {})).keyring,
    present,
    "an older bundle",
  );
  const foreign = newSecretsKey({ platform: systemPlatform });
  const { keyring } = await restoredKeys(systemPlatform, directory, bundleOf("abcdef", keyringOf(1, foreign)), {});
  t.same(keyring.secrets, { keys: [foreign, first, second], current: foreign.name }, "another cluster's bundle");

  await writeFile(join(paths.pki, "keyring.json"), `{"secret": ${second.secret}`);
  await t.rejects(restoredKeys(systemPlatform, directory, new Map(), {}), {
    message: /^cannot use \S+: it is damaged or has an unknown format version$/,
  });
  t.same(
    (await restoredKeys(systemPlatform, directory, bundleOf(spec.clusterId, present), {})).keyring,
    present,
    "a bundle replaces a damaged one",
  );
});

t.test("exported keys become managed keys, and any other file stays the user's", async (t) => {
  const folder = t.testdir();
  const directory = { kind: "empty", paths: clusterPaths(join(folder, "data")) } as const;
  await mkdir(directory.paths.root);
  t.same((await restoredKeys(systemPlatform, directory, new Map(), {})).files, new Map());
  const file = join(folder, "keys.json");
  const exported = secretsKeysText({ keys: [first, second], current: second.name });
  await writeFile(file, exported);
  t.match(await restoredKeys(systemPlatform, directory, new Map(), { encryptionProviderConfig: file }), {
    ownConfiguration: undefined,
    keyring: { secrets: { current: second.name } },
  });
  await writeFile(file, exported.replace('"secrets"', '"configmaps"'));
  t.match(await restoredKeys(systemPlatform, directory, new Map(), { encryptionProviderConfig: file }), {
    ownConfiguration: file,
    keyring: { serial: 0 },
  });
  for (const other of ["", "null", "kind: EncryptionConfiguration", '{"resources": [{"providers": 1}]}'])
    t.equal(secretsKeysIn(other), undefined, other);
});

t.test("a user's configuration decides for its resources, and managed keys still decrypt", async (t) => {
  const secrets = (configuration: EncryptionConfiguration | undefined) =>
    transformerFor(configuration, { group: "", resource: "secrets" });
  const prefixOf = (configuration: EncryptionConfiguration | undefined): string =>
    Buffer.from(secrets(configuration).toStorage("key", utf8("{}"))).toString("latin1");
  const managed = keyringOf(1, first);
  const stored = secrets(withKeyring(undefined, managed)).toStorage("key", utf8("{}"));
  const own = (resource: string) =>
    withKeyring(
      parseEncryptionConfiguration(
        secretsKeysText({ keys: [second], current: second.name }).replace('"secrets"', `"${resource}"`),
        "own",
      ),
      managed,
    );
  for (const [resource, { name }] of [
    ["secrets", second],
    ["*.*", second],
    ["configmaps", first],
  ] as const) {
    t.match(prefixOf(own(resource)), `k8s:enc:secretbox:v1:${name}:`, resource);
    t.equal(utf8Text(secrets(own(resource)).fromStorage("key", stored).value), "{}", resource);
  }
});

t.test("a copy keeps only the keys of Secrets", async (t) => {
  const paths = clusterPaths(t.testdir({ pki: { "ca.key": "", "admin.crt": "", "sa.key": "" } }));
  const recovery = { version: 1, recipient: `age1${"q".repeat(58)}`, isExported: true };
  const rotation = { id: "1", keys: ["ca"], phase: "trust" } as const;
  const bundle = bundleOf(spec.clusterId, { ...keyringOf(3, first), recovery, rotation });
  for (const path of rootCredentials) bundle.set(path, utf8("original"));
  const directory = { kind: "local", paths, spec } as const;
  const { files, remove } = await restoredKeys(systemPlatform, directory, bundle, { copy: true });
  t.same([...files.keys()], ["pki/keyring.json"]);
  t.strictSame(JSON.parse(String(files.get("pki/keyring.json"))), keyringOf(3, first));
  t.same(remove.toSorted(), ["pki/admin.crt", "pki/ca.key", "pki/sa.key"], "also in the original's own directory");
});

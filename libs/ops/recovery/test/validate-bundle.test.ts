import t from "tap";
import { utf8 } from "@triarch/base";
import { createCa } from "@triarch/pki";
import { bundledSettings } from "../src/source/bundle.ts";
import { validateBundle } from "../src/restore/validate-bundle.ts";

const newCa = () => createCa({ commonName: "ca", nowMs: Date.now(), validityDays: 1 });
const [ca, other] = [await newCa(), await newCa()];
const manifest = (settings: object, rest = {}) => ({
  "manifest.json": JSON.stringify({ formatVersion: 1, clusterId: "abcdef", settings, ...rest }),
});
const oidc = { "oidc-issuer-url": "https://issuer.test", "oidc-client-id": "x" };
const withFile = (setting: string) => ({ ...manifest({ ...oidc, [setting]: ["files/f"] }), "files/f": "kind: Other" });
const sound = { ...manifest({ port: "7443" }), "pki/ca.crt": ca.certificatePem, "pki/ca.key": ca.keyPem };
const bundle = (files: Record<string, string>) =>
  new Map(Object.entries({ ...sound, ...files }).map(([name, content]) => [name, utf8(content)]));
const validateFile = () => Promise.reject(new Error("wrong kind"));

t.test("each invalid file is named", async (t) => {
  await t.resolves(validateBundle(bundle({}), {}));
  for (const [files, expected] of [
    [{ "manifest.json": "null" }, /bundle's manifest/],
    [{ "manifest.json": "{" }, /manifest.json is not JSON/],
    [manifest({ port: "banana" }), /settings.port must be a port/],
    [manifest({ colour: "red" }), /settings.colour is not a known key/],
    [manifest({ "service-cidr": "10.0.0.0/8" }), /overlap/],
    [manifest({}, { local: { masters: "3" } }), /local cluster/],
    [manifest({ "audit-policy-file": ["/etc/passwd"] }), /bundle lacks/],
    [{ "pki/ledger.json": '{"formatVersion": 2, "entries": []}' }, /ledger/],
    [{ "pki/keyring.json": "{" }, /keyring/],
    [{ "pki/ca.key": other.keyPem }, /ca.key is not its key/],
    [{ "pki/etcd-ca.crt": other.certificatePem }, /lacks "pki.etcd-ca.key"/],
    [{ "pki/sa.key": "x" }, /sa.key is invalid/],
    [withFile("encryption-provider-config"), /encryption-provider-config is invalid/],
    [withFile("oidc-ca-file"), /oidc-ca-file is invalid/],
    [withFile("service-account-key-file"), /service-account-key-file is invalid/],
    [withFile("audit-policy-file"), /wrong kind/],
  ] as const)
    await t.rejects(validateBundle(bundle(files), { validateFile }), expected, String(expected));
});

t.test("a configuration file that was invalid at every backup does not prevent the restore", async (t) => {
  const notes: string[] = [];
  const checks = { validateFile, dropUnreadable: true, note: (text: string) => void notes.push(text) };
  await validateBundle(bundle(withFile("audit-policy-file")), checks);
  t.match(notes, [/wrong kind; correct pki.audit-policy-file-0/]);
});

t.test("the settings of a machine are not restored", async (t) => {
  const edited = bundle(manifest({ port: "7443", "manifests-dir": "/srv", "allow-faults": "true" }));
  t.same(bundledSettings(edited, "/data", () => true).settings, { port: "7443" });
});

import * as fc from "fast-check";
import t from "tap";
import { ConfigFileError, readUserFile } from "@triarch/config-file";
import { createCa } from "@triarch/pki";
import { systemPlatform } from "@triarch/platform";
import { parseRegistries } from "../src/file/parse.ts";
import { packRegistries, planPull, unpackRegistries } from "../src/index.ts";
import { rewritten } from "../src/pull/rewrite.ts";

const runs = { seed: 25, numRuns: 200 };
const newPair = () => createCa({ commonName: "test", nowMs: Date.now(), validityDays: 1 });
const [pair, other] = [await newPair(), await newPair()];
const files: Record<string, string> = { both: pair.keyPem + pair.certificatePem, otherKey: other.keyPem };
const parse = (text: string) =>
  parseRegistries(Buffer.from(text), "registries.yaml", async (path) => {
    if (files[path] === undefined) return readUserFile(path, { platform: systemPlatform });
    return Buffer.from(files[path]);
  });
const sample = `
mirrors:
  docker.io:
    endpoint: [one.test, "http://two.test:5000/v2/hub/", "localhost:5000"]
    rewrite: {"^library/(.*)": "base/$1"}
  exempt.test:
  self.test: {endpoint: ["https://self.test"], rewrite: {"^": "team/"}}
  "*": {endpoint: ["https://any.test:443"]}
configs:
  registry-1.docker.io:
    auth: {username: me, password: 0123}
    tls: {ca_file: , cert_file: ""}
  any.test:443:
    auth: {identity_token: SECRET}
  https://one.test:
    auth: {auth: ${btoa("you:a:b\n")}}
`;

t.test("endpoints are tried as in k3s", async (t) => {
  const registries = await parse(sample);
  const tried = (image: string) => {
    const plan = planPull(registries, image);
    const sources = plan?.sources.map(
      ({ url, repository, auth }) => `${url}/${repository} ${auth?.identityToken ?? auth?.password ?? "-"}`,
    );
    return sources?.concat(plan?.endsWithRuntime === true ? ["runtime"] : []);
  };
  t.strictSame(tried("nginx"), [
    "https://one.test/v2/base/nginx a:b",
    "http://two.test:5000/v2/hub/base/nginx -",
    "http://localhost:5000/v2/base/nginx -",
    "https://registry-1.docker.io/v2/library/nginx 0123",
  ]);
  t.strictSame(tried("quay.test/a/b:1"), ["https://any.test/v2/a/b SECRET", "runtime"]);
  t.strictSame(tried("self.test/a"), ["https://self.test/v2/team/a -"]);
  for (const image of ["exempt.test/a", "a/../b", "a?b", "a@sha256:1", "f".repeat(64)])
    t.equal(tried(image), undefined, image);
  const version = `sha256:${"a".repeat(64)}`;
  t.has(planPull(registries, `nginx:1@${version}`), { name: "docker.io/library/nginx", version, isByDigest: true });
  const lax = await parse('configs: {docker.io: , "*": {tls: {insecure_skip_verify: true}}}');
  t.equal(planPull(lax, "nginx"), undefined);
  t.equal(planPull(lax, "a.test/b")?.sources[0]?.tls?.skipsVerify, true);
});

t.test("rewrites follow Go", async (t) => {
  const cases = [
    ["(.*)", "x/$1", "x/a/b"],
    ["^(?P<org>a)/", "${org}x-", "ax-b"],
    ["(a)", "z$1x$7", "z/b"],
    ["[ab]", "$0$0", "aa/bb"],
  ] as const;
  for (const [pattern, replacement, result] of cases) t.equal(rewritten("a/b", [{ pattern, replacement }]), result);
});

t.test("a field takes effect or is rejected by name", async (t) => {
  const cases = {
    "mirror: {}": /mirror: unknown field/,
    "mirrors: {a: {endpoints: []}}": /endpoints: unknown field; use endpoint/,
    "mirrors: {a: {endpoint: ['https://me:SECRET@b']}}": /endpoint\[0\]: must be a URL/,
    "mirrors: {a: {rewrite: {a: b}}}": /only to listed endpoints/,
    "mirrors: {a: {endpoint: [b], rewrite: {'(': b}}}": /regular expression/,
    "mirrors: {a/b: {}}": /without a path/,
    "configs: {'*': {auth: {username: a}}}": /any registry/,
    "configs: {a: {auth: {auth: 'me:SECRET'}}}": /Base64/,
    "configs: {a: {auth: {password: SECRET}}}": /needs a username/,
    "configs: {a: {tls: {ca_file: absent}}}": /ca_file: cannot be read/,
    "configs: {a: {tls: {ca_file: otherKey}}}": /certificates in PEM/,
    "configs: {a: {tls: {cert_file: both}}}": /need each other/,
    "configs: {a: {tls: {cert_file: both, key_file: otherKey}}}": /is not the key/,
    "configs: {a: {tls: {insecure_skip_verify: maybe}}}": /true or false/,
  };
  for (const [text, message] of Object.entries(cases)) await t.rejects(parse(text), message, text);
});

t.test("the packed file is complete, and the same however it was saved", async (t) => {
  const file = `${t.testdir(files)}/registries.yaml`;
  const text = `${sample}  b.test: {tls: {ca_file: both}}\n`;
  const packed = await packRegistries(systemPlatform, file, Buffer.from(text));
  t.equal(
    unpackRegistries(packed)?.configs.at(-1)?.tls?.ca?.trim(),
    pair.certificatePem.trim(),
    "without the CA's key",
  );
  const fromWindows = Buffer.from(`\ufeff${text.replaceAll("\n", "\r\n")}`, "utf16le");
  t.same(await packRegistries(systemPlatform, file, fromWindows), packed);
  t.same(await packRegistries(systemPlatform, "/absent/file", packed), packed);
  t.equal(unpackRegistries(packed.subarray(0, -1)), undefined);
});

t.test("a typing error never crashes the parser or shows a secret", async (t) => {
  const edits = fc.tuple(fc.nat(sample.length), fc.nat(1), fc.constantFrom("", " ", "\n", ":", '"', "[", "*", "\t"));
  const property = fc.property(edits, ([offset, removed, inserted]) =>
    parse(sample.slice(0, offset) + inserted + sample.slice(offset + removed)).then(
      () => true,
      (error: unknown) => error instanceof ConfigFileError && !error.message.includes("SECRET"),
    ),
  );
  await t.resolves(fc.assert(property, runs));
});

t.test("each source has the credentials of its own host, and the image's registry comes last", async (t) => {
  const host = fc.constantFrom("a.test", "a.test:5000", "b.a.test", "a.test.evil", "[2001:db8::1]:5000");
  const mirrors = fc.dictionary(fc.oneof(host, fc.constant("*")), fc.record({ endpoint: fc.array(host) }));
  const property = fc.property(mirrors, fc.array(host), host, async (mirrors, withAuth, wanted) => {
    const configs = Object.fromEntries(withAuth.map((username) => [username, { auth: { username } }]));
    const plan = planPull(await parse(JSON.stringify({ mirrors, configs })), `${wanted}/app`);
    if (plan === undefined) return !withAuth.includes(wanted);
    const areOwn = plan.sources.every(
      ({ url, auth }) => auth?.username === withAuth.find((name) => name === new URL(url).host),
    );
    return areOwn && plan.endsWithRuntime !== (plan.sources.at(-1)?.host === wanted);
  });
  await t.resolves(fc.assert(property, runs));
});

t.test("keys and passwords as people write them", async (t) => {
  const passwordOf = async (key: string, password: string) =>
    planPull(
      await parse(`configs:\n  "${key}":\n    auth:\n      password: ${password}\n      username: me\n`),
      "nginx",
    )?.sources[0]?.auth?.password;
  for (const key of ["https://index.docker.io/v2", "https://index.docker.io/v1/", "registry-1.docker.io/v2/"])
    t.equal(await passwordOf(key, "!Secret1"), "!Secret1", key);
  for (const password of ["#Secret1", "null"])
    await t.rejects(passwordOf("docker.io", password), /is empty; put it in quotes/);
});

t.test("the work for a file is bounded", async (t) => {
  const large = Buffer.from("[".repeat(256 * 1024 + 1));
  await t.rejects(packRegistries(systemPlatform, "r.yaml", large), /r\.yaml: is larger than 256 KiB/);
  const rewrite = Object.fromEntries(Array.from({ length: 20 }, (_, key) => [`${key}(abcdefghi){1000}`, "x"]));
  await t.rejects(parse(JSON.stringify({ mirrors: { "*": { endpoint: ["a.test"], rewrite } } })), /too large together/);
});

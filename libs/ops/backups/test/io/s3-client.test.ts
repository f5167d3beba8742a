// S3 as people have it, against mocks on loopback that record each request.
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { createServer, type IncomingMessage } from "node:http";
import { createServer as createTlsServer } from "node:https";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import t from "tap";
import { createCa, issueCertificate } from "@triarch/pki";
import { systemPlatform as platform } from "@triarch/platform";
import { openS3Folder, type S3Location } from "../../src/index.ts";
import { readS3Profile } from "../../src/io/s3-profile.ts";

const folder = t.testdir({});
const requests: IncomingMessage[] = [];
const role = { AccessKeyId: "role-key", SecretAccessKey: "s", Token: "t", Expiration: "2999-01-01T00:00:00Z" };
const server = createServer((request, response) => {
  const path = request.url ?? "";
  if (!path.startsWith("/latest/")) requests.push(request);
  response.end(path.endsWith("/a-role") ? JSON.stringify(role) : path.startsWith("/latest/") ? "a-role" : "<R></R>");
});
await once(server.listen(0, "127.0.0.1"), "listening");
t.teardown(() => void server.close());
const mock = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;

async function listed(location: Partial<S3Location>, env: Record<string, string> = {}) {
  for (const name of Object.keys(process.env)) if (/^AWS_|_PROXY$/i.test(name)) delete process.env[name];
  Object.assign(process.env, { HOME: folder, AWS_EC2_METADATA_SERVICE_ENDPOINT: mock, ...env });
  using bucket = await openS3Folder({ url: "s3://vault/prod", endpoint: mock, ...location }, { platform });
  await bucket.list();
  const { url = "", headers } = requests.at(-1)!;
  const [, key, region] = /Credential=([^/]*)\/\d+\/([^/]*)/.exec(headers.authorization ?? "") ?? [];
  return { key, region, url };
}

function file(name: string, content: string | Buffer): string {
  writeFileSync(join(folder, name), content);
  return join(folder, name);
}

t.test("credentials", async (t) => {
  const forms = [
    '[default]\r\naws_access_key_id = "id"\r\naws_secret_access_key = "secret"\r\n',
    "export AWS_ACCESS_KEY_ID='id'\nexport AWS_SECRET_ACCESS_KEY='secret'",
    Buffer.from("\ufeff[default]\naws_access_key_id=id\naws_secret_access_key=secret\n", "utf16le"),
  ];
  for (const form of forms) t.equal((await listed({ credentialsFile: file("keys", form) })).key, "id");
  await t.rejects(listed({ credentialsFile: file("keys", "[other]\n") }), /lacks aws_access_key_id/);
  t.equal((await listed({})).key, "role-key", "an instance role");
  await t.rejects(listed({}, { AWS_EC2_METADATA_DISABLED: "true" }), /no S3 credentials/);
});

t.test("regions, proxies, addressing styles and CAs", async (t) => {
  const keys = { AWS_ACCESS_KEY_ID: "id", AWS_SECRET_ACCESS_KEY: "secret" };
  t.equal((await listed({}, keys)).region, "us-east-1");
  t.equal((await listed({}, { ...keys, AWS_DEFAULT_REGION: "eu-west-3" })).region, "eu-west-3");
  const profile = { AWS_PROFILE: "ops", AWS_CONFIG_FILE: file("config", "[profile ops]\nregion = fr-par\n") };
  t.equal((await listed({}, { ...keys, ...profile })).region, "fr-par");
  const [endpoint, proxied] = ["http://s3.invalid", { ...keys, HTTP_PROXY: mock }];
  t.match((await listed({ endpoint }, proxied)).url, /^http:\/\/s3\.invalid\/vault/);
  t.match((await listed({ endpoint, addressing: "virtual" }, proxied)).url, /^http:\/\/vault\.s3\.invalid\//);
  await t.rejects(listed({ caFile: file("ca.der", "not PEM") }, keys), /no PEM certificate/);
});

t.test("a private CA", async (t) => {
  const validity = { nowMs: Date.now(), validityDays: 1 };
  const ca = await createCa({ commonName: "company", ...validity });
  const leaf = await issueCertificate(ca, {
    commonName: "s3",
    ipAddresses: ["127.0.0.1"],
    usages: ["server"],
    ...validity,
  });
  const secure = createTlsServer(
    { cert: leaf.certificatePem, key: leaf.keyPem },
    (...exchange) => void server.emit("request", ...exchange),
  );
  await once(secure.listen(0, "127.0.0.1"), "listening");
  t.teardown(() => void secure.close());
  const endpoint = `https://127.0.0.1:${(secure.address() as AddressInfo).port}`;
  const [caFile, keys] = [
    file("ca.crt", ca.certificatePem),
    { AWS_ACCESS_KEY_ID: "id", AWS_SECRET_ACCESS_KEY: "secret" },
  ];
  await t.rejects(listed({ endpoint }, keys), /certificate .*--s3-ca-file/);
  await t.resolves(listed({ endpoint, caFile }, keys));
  await t.resolves(listed({ endpoint }, { ...keys, AWS_CA_BUNDLE: caFile }));
});

t.test("a profile's values arrive whole", async (t) => {
  const read = (lines: string, env = {}) =>
    readS3Profile(
      platform,
      { url: "s3://vault", credentialsFile: file("keys", `[default]\naws_access_key_id: id\n${lines}\n`) },
      env,
    );
  const secrets = {
    "two words": "two words",
    '"a#b" ; the "note"': "a#b",
    "a=b:c#d # note": "a=b:c#d",
    "#a": "#a",
    "'a'b'": "a'b",
  };
  for (const [typed, secret] of Object.entries(secrets))
    for (const separator of [" = ", ": "])
      t.equal((await read(`aws_secret_access_key${separator}${typed}`)).credentials?.secretAccessKey, secret, typed);
  await t.rejects(read('aws_secret_access_key = "a #b" ; note'), /keys, line 3: .* environment variable/);
  await t.rejects(read("[other]# note\naws_secret_access_key = s"), /line 3: put the/);
  await t.rejects(read("  aws_session_token =\n  aws_secret_access_key = s"), /line 3: remove the/);
  for (const header of ["[ops] ; note", "[profile ops]", '[profile "ops"]', "[ ops ]"]) {
    const lines = `${header}\naws_access_key_id = ops\naws_secret_access_key = s`;
    t.equal((await read(lines, { AWS_PROFILE: "ops" })).credentials?.accessKeyId, "ops", header);
  }
  const spaced = await read("[my ops]\naws_access_key_id = ops\naws_secret_access_key = s", { AWS_PROFILE: "my ops" });
  t.equal(spaced.credentials?.accessKeyId, "ops");
  const endpointOf = async (lines: string, env = {}) =>
    (await read(`aws_secret_access_key = s\n${lines}`, env)).endpoint;
  t.equal(await endpointOf("endpoint_url = https://a.test\nsts =\n  endpoint_url = https://b.test"), "https://a.test");
  t.equal(await endpointOf("s3 =\n  endpoint_url = https://b.test\nendpoint_url = https://a.test"), "https://b.test");
  t.equal(await endpointOf("endpoint_url = https://a.test", { AWS_ENDPOINT_URL: mock }), mock);
  await t.rejects(endpointOf("endpoint_url = a.test"), /must be an http/);
  const credentialsFile = file("keys", `aws_access_key_id = own\naws_secret_access_key = s\nendpoint_url = ${mock}`);
  t.equal((await listed({ endpoint: undefined, credentialsFile })).key, "own");
});

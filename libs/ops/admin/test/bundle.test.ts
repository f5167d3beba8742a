// Plants credentials in every file of a stopped server, and looks for them in the archive.
import { generateKeyPairSync, randomBytes } from "node:crypto";
import { statSync } from "node:fs";
import { join } from "node:path";
import t from "tap";
import { writeSupportBundle } from "@triarch/admin";
import { asFirstServer, hostPaths, writeHostSpec } from "@triarch/host-files";
import { runCommand } from "@triarch/machine";
import { systemPlatform as platform } from "@triarch/platform";
import { redact } from "../src/bundle/redact.ts";

const planted: string[] = [];

function secret(value = randomBytes(8).toString("hex")): string {
  planted.push(value);
  return value;
}

t.test("a bundle has status, logs and settings, and no credential", { timeout: 120_000 }, async (t) => {
  const keyPem = generateKeyPairSync("ed25519").privateKey.export({ type: "pkcs8", format: "pem" }).toString();
  secret(keyPem.split("\n")[1]);
  const [hostSecret, encryptionKey, proxyPassword, s3Key] = [secret(), secret(), secret(), secret()];
  const log = [
    "an ordinary line",
    `join with triarch1:${"ab".repeat(32)}:abcdef.${secret()}`,
    JSON.stringify({ error: `Authorization: Bearer ${secret()}`, key: keyPem, password: secret() }),
    JSON.stringify({ body: JSON.stringify({ token: secret() }) }),
    `eyJhbGciOiJSUzI1NiJ9.${secret()}.${secret()}`,
    `via http://user:${secret()}@${secret()}@proxy.test:3128 https_proxy=user:${secret()}@proxy.test`,
    `triarch api --token ${secret()} AWS_SECRET_ACCESS_KEY=${secret()} /x?X-Amz-Signature=${secret()}`,
    `unlabelled ${hostSecret} ${encryptionKey} ${proxyPassword} ${s3Key}`,
    keyPem,
  ];
  const folder = t.testdir({
    environment: `HTTPS_PROXY="http://user:${proxyPassword}@proxy.test"\nAWS_SECRET_ACCESS_KEY=${s3Key}\nOTHER=${secret()}\n`,
    data: {
      kubeconfig: secret(),
      pki: { "ca.key": secret(), "host.secret": hostSecret, encryption: `keys:\n- secret: ${encryptionKey}\n` },
      config: { "s1.yaml": secret() },
      store: { db: secret() },
      kubelet: { "local-path": { ".pool.img": secret(), ".pool": { volumes: { "rows.log": secret() } } } },
      logs: { "apiserver.log": log.join("\n"), "s1-audit.log": secret(), "s1-audit.log.1": secret() },
    },
  });
  const [dataDir, file] = [join(folder, "data"), join(folder, "bundle.tar.gz")];
  const settings = {
    runtime: "hollow",
    zone: "east",
    "encryption-provider-config": join(dataDir, "pki/encryption"),
    "kubelet-arg": [`registry-password=${secret()}`],
  };
  const outline = { formatVersion: 1, role: "server", name: "s1", address: "127.0.68.1", clusterId: "abcdef" } as const;
  await writeHostSpec(hostPaths(dataDir), asFirstServer({ ...outline, settings }, "abcdef", "new"), { platform });

  const options = { dataDir, file, environmentFile: join(folder, "environment") };
  const { files, errors } = await writeSupportBundle(options, { platform });
  const extract = (...names: string[]) =>
    runCommand("tar", ["-xzOf", file, ...names.map((name) => `triarch-support/${name}`)], { platform });
  const everything = await extract();
  t.same(
    planted.filter((value) => everything.includes(value)),
    [],
  );
  t.same(
    files.filter((name) => name.startsWith("logs/")),
    ["logs/apiserver.log"],
  );
  t.match(await extract("logs/apiserver.log"), /^an ordinary line\n[^]*proxy.test:3128/);
  t.match(JSON.parse(await extract("host.json")), { settings: { zone: "east" } });
  t.match(JSON.parse(await extract("machine.json")), {
    unitVariables: ["AWS_SECRET_ACCESS_KEY", "HTTPS_PROXY", "OTHER"],
  });
  t.match(errors, [/^status.json: /], "a damaged host still gets a bundle");
  t.equal(statSync(file).mode & 0o777, 0o600);
  await t.rejects(writeSupportBundle(options, { platform }), {
    message: "cannot create",
    failure: { code: "alreadyExists" },
  });
});

t.test("a key that is cut off at either end is removed", async (t) => {
  t.equal(redact("a\n-----BEGIN EC PRIVATE KEY-----\nMHcC", []), "a\nREDACTED");
  t.equal(redact("MHcC\n-----END EC PRIVATE KEY-----\na", []), "REDACTED\na");
});

// Thousands of open objects and a syntax error corrupt the heap in `JSON.parse`, so such a text must never reach it.
import { generateKeyPairSync } from "node:crypto";
import { globSync, readFileSync } from "node:fs";
import { join } from "node:path";
import t from "tap";
import { parseUntrustedJson } from "@triarch/base";
import { credentialsFor } from "../../apps/kubelet/src/images/pull-credentials.ts";
import { decodeContinue } from "../../libs/kube/api-storage/src/continue-token.ts";
import { issuerOf, verificationKeys, verifyWithAny } from "../../libs/kube/auth/src/signing-keys.ts";

const deep = '{"a":'.repeat(1_500);
const encoded = (text: string): string => Buffer.from(text).toString("base64url");

t.test("deep nesting is rejected without parsing", async (t) => {
  const { publicKey } = generateKeyPairSync("ec", { namedCurve: "P-256" });
  const keys = verificationKeys(publicKey.export({ type: "spki", format: "pem" }).toString());
  const parse = t.capture(JSON, "parse", JSON.parse);
  t.throws(() => parseUntrustedJson(deep), /exceeded max depth/);
  t.equal(issuerOf(`${encoded("{}")}.${encoded(deep)}.AA`), undefined);
  await t.rejects(verifyWithAny(`${encoded(deep)}.${encoded("{}")}.AA`, keys, {}), { code: "ERR_JWT_INVALID" });
  t.throws(() => credentialsFor("busybox", Buffer.from(deep)), /not a valid Docker configuration/);
  t.throws(() => decodeContinue(encoded(deep)), { name: "StorageError" });
  t.notOk(parse.calls.some(({ args }) => args[0] === deep));
});

t.test("a long token that is not deep is still read", async (t) => {
  const claims = JSON.stringify({ iss: "issuer", groups: Array.from({ length: 2_000 }, () => ({})) });
  t.equal(issuerOf(`${encoded("{}")}.${encoded(claims)}.AA`), "issuer");
});

t.test("packages that only parse their clients' JSON never call JSON.parse", async (t) => {
  const root = join(import.meta.dirname, "../..");
  const files = globSync(
    ["libs/*/{auth,etcd-grpc,streaming}/src/**/*.ts", "libs/control/apiserver/src/{identity,tunnel,admission}/**/*.ts"],
    { cwd: root },
  );
  t.ok(files.length > 0);
  t.same(
    files.filter((file) => readFileSync(join(root, file), "utf8").includes("JSON.parse(")),
    [],
  );
});

// Each of kube-apiserver's flags takes effect, is known to have none, or is an error that names it.
import t from "tap";
import { systemPlatform } from "@triarch/platform";
import { KubeFlags, readServerFlags } from "../src/index.ts";

const folder = t.testdir({
  "apiserver.crt": "certificate",
  "apiserver.key": "key",
  "ca.crt": "ca",
  "sa.key": "signing",
  "sa.crt": "verifying",
  "tokens.csv": "\uFEFFsesame,ann,1\r\n",
  "policy.yaml": "{apiVersion: audit.k8s.io/v1, kind: Policy, rules: [{level: Metadata}]}",
  "encryption.yaml": `{apiVersion: apiserver.config.k8s.io/v1, kind: EncryptionConfiguration,
    resources: [{resources: [secrets], providers: [{identity: {}}]}]}`,
});
const ofEnvtest = [
  "--allow-privileged=true",
  "--authorization-mode=RBAC",
  "--bind-address=127.0.0.1",
  `--cert-dir=${folder}`,
  `--client-ca-file=${folder}/ca.crt`,
  "--disable-admission-plugins=ServiceAccount",
  "--etcd-servers=http://127.0.0.1:1",
  "--secure-port=2",
  "--service-account-issuer=https://127.0.0.1:2/",
  `--service-account-key-file=${folder}/sa.crt`,
  `--service-account-signing-key-file=${folder}/sa.key`,
  "--service-cluster-ip-range=10.0.0.0/24",
];

async function read(more: readonly string[], base: readonly string[] = ofEnvtest) {
  return readServerFlags(systemPlatform, new KubeFlags([...base, ...more]), "/data");
}

t.test("envtest's own flags", async (t) => {
  t.hasStrict(await read([]), {
    dataDir: "/data",
    listen: [{ host: "127.0.0.1", port: 2 }],
    tls: { certificatePem: "certificate", keyPem: "key", clientCaPem: "ca" },
    serviceAccountIssuer: "https://127.0.0.1:2/",
    serviceAccountKeyPem: "signing",
    serviceAccountVerificationKeysPem: "verifying",
    serviceCidr: "10.0.0.0/24",
    admission: { disable: ["ServiceAccount"] },
  });
  t.strictSame(await read(["-v", "4", "--profiling", "", "--anonymous_auth=true"]), await read([]));
});

t.test("further flags take effect", async (t) => {
  const options = await read([
    ...["--secure-port", "3", "--disable-admission-plugins=Priority,LimitRanger"],
    ...["--enable-admission-plugins=AlwaysPullImages", "--admission-control-config-file=admission.yaml"],
    ...[`--tls-cert-file=${folder}/ca.crt`, `--token-auth-file=${folder}/tokens.csv`, "--max-requests-inflight=10"],
    ...["--oidc-issuer-url=https://issuer", "--oidc-client-id=kube", "--oidc-required-claim=a=b=c"],
    ...["--authentication-token-webhook-config-file=authn", "--authentication-token-webhook-cache-ttl=0s"],
    ...["--authorization-mode=Webhook", "--authorization-webhook-config-file=authz"],
    ...[`--audit-policy-file=${folder}/policy.yaml`, "--audit-log-path=audit.log", "--audit-log-maxsize=1"],
    `--encryption-provider-config=${folder}/encryption.yaml`,
  ]);
  t.hasStrict(options, {
    listen: [{ port: 3 }],
    admission: {
      enable: ["AlwaysPullImages"],
      disable: ["ServiceAccount", "Priority", "LimitRanger"],
      configFile: "admission.yaml",
    },
    tls: { certificatePem: "ca" },
    tokens: [{ token: "sesame", user: { name: "ann" } }],
    seatsTotal: 210,
    oidc: { issuerUrl: "https://issuer", clientId: "kube", requiredClaims: { a: "b=c" } },
    authentication: { webhook: { configFile: "authn", cacheTtlMs: 0 } },
    authorization: { webhook: { configFile: "authz" } },
    audit: { logFile: "audit.log", sizeBytesMax: 1024 * 1024 },
  });
  t.ok(options.encryption);
});

t.test("any other flag is an error that names it", async (t) => {
  for (const [flag, why] of [
    ["--feature-gates=A=true", "is not supported"],
    ["--runtime-config=api/all=true", "is not supported"],
    ["--anonymous-auth=false", "cannot be false on triarch; use true"],
    ["--allow-privileged=false", "cannot be false"],
    ["--service-node-port-range=2-1", "cannot be 2-1"],
    ["--api-audiences=other", "cannot be other"],
    ["--authorization-mode=AlwaysAllow", "must be RBAC"],
    ["--authorization-config=file", "cannot be combined"],
    ["--authorization-webhook-version=v1", "needs Webhook"],
    ["--oidc-client-id=kube", "needs --oidc-issuer-url"],
    ["--audit-log-path=audit.log", "needs --audit-policy-file"],
    ["--enable-admission-plugins=Unknown", "names Unknown"],
    ["--secure-port=http", "must be a whole number"],
    ["--service-account-issuer=second", "only once"],
    ["--client-ca-file=/nonexistent", "ENOENT"],
  ] as const) {
    await t.rejects(read([flag]), new RegExp(`^${flag.split("=")[0]}.*${why}`), flag);
  }
  await t.rejects(read(["stray"]), /"stray" is not a flag/);
  await t.rejects(read([], ofEnvtest.slice(1)), /--allow-privileged must be true/, "kube-apiserver's default differs");
  await t.rejects(read([], ofEnvtest.toSpliced(1, 1)), /--authorization-mode must be RBAC/);
});

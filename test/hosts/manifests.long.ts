// Three hardened servers with manifests directories, whose webhooks are all unreachable.
import assert from "node:assert/strict";
import { mkdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import t from "tap";
import { until } from "../support/until.ts";
import { patienceMs, TestHost } from "./test-host.ts";

const timeout = 900_000;
const apiVersion = "apiserver.config.k8s.io/v1";

const configMap = (name: string, value: string): string =>
  `---\napiVersion: v1\nkind: ConfigMap\nmetadata: { name: ${name}, namespace: shop }\ndata: { value: "${value}" }\n`;
const base = `apiVersion: v1
kind: Namespace
metadata: { name: shop }
---
apiVersion: apps/v1
kind: Deployment
metadata: { name: web, namespace: shop }
spec:
  selector: { matchLabels: { app: web } }
  template:
    metadata: { labels: { app: web } }
    spec: { containers: [{ name: web, image: "web:1" }] }
`;

/** Writes the files into `folder`. @returns the flags that name them */
async function hardeningFlags(folder: string): Promise<string[]> {
  const kubeConfigFile = join(folder, "authentication-token-webhook-config-file");
  const webhook = {
    timeout: "1s",
    subjectAccessReviewVersion: "v1",
    failurePolicy: "Deny",
    connectionInfo: { type: "KubeConfigFile", kubeConfigFile },
  };
  const podSecurity = {
    apiVersion: "pod-security.admission.config.k8s.io/v1",
    kind: "PodSecurityConfiguration",
    defaults: { enforce: "baseline" },
  };
  const files = {
    "authentication-token-webhook-config-file": {
      "current-context": "hook",
      contexts: [{ name: "hook", context: { cluster: "hook" } }],
      clusters: [{ name: "hook", cluster: { server: "https://127.0.74.9:1" } }],
    },
    "authentication-config": { apiVersion, kind: "AuthenticationConfiguration", anonymous: { enabled: false } },
    "authorization-config": {
      apiVersion,
      kind: "AuthorizationConfiguration",
      authorizers: [
        { type: "Webhook", name: "down", webhook },
        { type: "Node", name: "node" },
        { type: "RBAC", name: "rbac" },
      ],
    },
    "admission-control-config-file": {
      apiVersion,
      kind: "AdmissionConfiguration",
      plugins: [{ name: "PodSecurity", configuration: podSecurity }],
    },
  };
  const flags = ["--enable-admission-plugins", "OwnerReferencesPermissionEnforcement,DenyServiceExternalIPs"];
  for (const [name, document] of Object.entries(files)) {
    await writeFile(join(folder, name), JSON.stringify(document));
    flags.push(`--${name}`, name);
  }
  return flags;
}

t.setTimeout(timeout);
t.test("manifests and access control on three servers", { timeout }, async (t) => {
  const create = (number: number) => TestHost.create({ name: `s${number}`, address: `127.0.74.${number}` });
  const servers = await Promise.all([create(1), create(2), create(3)]);
  const [s1, s2, s3] = servers;
  t.teardown(() => Promise.all(servers.map((server) => server.destroy())));
  const write = ({ folder }: TestHost, name: string, text: string) => writeFile(join(folder, "manifests", name), text);
  const eventually = (what: string, holds: () => Promise<boolean>) =>
    until(what, patienceMs, async () => (await holds()) || undefined);
  const valueOf = (name: string) =>
    s3.kubectl("-n", "shop", "get", "configmap", name, "--ignore-not-found", "-o", "jsonpath={.data.value}");
  const problems = async () => (await s3.status()).problems.join("\n");
  for (const { folder } of servers) await mkdir(join(folder, "manifests"));
  await write(s1, "base.yaml", base);
  for (const server of [s1, s2]) await write(server, "app.yaml", configMap("app", "1") + configMap("old", "1"));

  const own = ["--manifests-dir", "manifests"];
  const first = ["server", "--cluster-init", ...s1.onLoopback, ...own];
  t.match(await s1.try(...first, "--disable-admission-plugins", "NodeRestriction"), {
    exitCode: 2,
    stderr: /cannot be disabled/,
  });
  await s1.start(...first, "--worker", ...(await hardeningFlags(s1.folder)));
  for (const server of [s2, s3]) {
    const token = await s1.triarch("token", "create", "--role", "server");
    await server.start(
      "server",
      "--join",
      `https://${s1.address}:6443`,
      "--token",
      token,
      ...server.onLoopback,
      ...own,
    );
  }
  await eventually("the files are applied", async () => (await valueOf("old")) === "1");
  t.match(
    await s3.kubectl("-n", "shop", "rollout", "status", "deployment/web"),
    "successfully",
    "the components need no webhook",
  );
  await t.rejects(
    s3.kubectl("--as", "ann", "get", "pods"),
    /authorization webhook "down" failed/,
    "a joined server has the settings",
  );
  await t.rejects(s3.kubectl("run", "root", "--image", "a:1", "--privileged"), /violates PodSecurity "baseline/);

  await write(s1, "app.yaml", configMap("app", "2"));
  await write(s3, "broken.yaml", "a: [");
  await eventually("status shows both problems", async () => {
    const shown = await problems();
    assert.match(shown, /manifests on s1, s2: app.yaml: differs between servers/);
    assert.match(shown, /manifests on s3: broken.yaml/);
    return true;
  });
  t.equal(await valueOf("app"), "1");
  await write(s2, "app.yaml", configMap("app", "2"));
  await eventually("the new version is applied", async () => (await valueOf("app")) === "2");

  await s1.crash();
  await s3.kubectl("-n", "shop", "delete", "configmap", "app");
  await eventually("another server repairs it", async () => (await valueOf("app")) === "2");
  await eventually("another server prunes", async () => (await valueOf("old")) === "");
  await s1.start("server");

  const edited = { apiVersion, kind: "AuthenticationConfiguration", anonymous: { enabled: true } };
  await writeFile(join(s1.folder, "authentication-config"), JSON.stringify(edited));
  await eventually("an edit on one server shows", async () => (await problems()).includes("authentication-config"));
  await s1.triarch("config", "set", "authentication-config", "authentication-config");
  await eventually("the servers agree again", async () => !(await problems()).includes("authentication-config"));
  t.pass("the edit was rolled out");
});

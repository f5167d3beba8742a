// `triarch move check` on a running API server, as a user who may read only some resources.
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import t from "tap";
import type { MoveCheck } from "@triarch/admin";
import { seededRng, utf8Text } from "@triarch/base";
import { createKubeClient, loadKubeconfig, renderKubeconfig } from "@triarch/client";
import { hostOptions, readConfigFile } from "@triarch/host";
import { systemPlatform as platform } from "@triarch/platform";
import { moveCheckCommand } from "../src/commands/move.ts";
import { startTestApiServer } from "../src/testing/index.ts";

t.setTimeout(120_000);
const folder = t.testdir();
const server = await startTestApiServer();
const access = await loadKubeconfig(server.kubeconfigFile, { platform });
const client = createKubeClient({ access, clock: platform.clock, rng: seededRng(1), userAgent: "test" }, { platform });
t.teardown(async () => {
  await client.close();
  await server.stop();
});

interface Created {
  readonly status: { readonly token: string };
}

async function post(path: string, body: object): Promise<Created> {
  const response = await client.raw({ method: "POST", path, body });
  if (response.statusCode !== 201) throw new Error(utf8Text(response.body));
  return JSON.parse(utf8Text(response.body)) as Created;
}

function kubeconfigWith(token: string): string {
  const file = join(folder, "kubeconfig");
  writeFileSync(file, renderKubeconfig({ cluster: "c", user: "u" }, server.url, { ...access, token }));
  return file;
}

async function run(options: Parameters<typeof moveCheckCommand>[2]) {
  const lines: string[] = [];
  const console = { ...platform.console, log: (line: string) => void lines.push(line), error: () => undefined };
  const exitCode = await moveCheckCommand({ ...platform, console }, undefined, options);
  return { exitCode, output: lines.join("\n") };
}

const metadata = { name: "reader" };
const rbac = "rbac.authorization.k8s.io";
await post("/api/v1/namespaces", { metadata: { name: "apps" } });
await post("/api/v1/namespaces/apps/serviceaccounts", { metadata });
await post(`/apis/${rbac}/v1/clusterroles`, {
  metadata,
  rules: [
    {
      apiGroups: ["", "apps", "networking.k8s.io"],
      resources: ["pods", "deployments", "servicecidrs"],
      verbs: ["list"],
    },
  ],
});
await post(`/apis/${rbac}/v1/clusterrolebindings`, {
  metadata,
  roleRef: { apiGroup: rbac, kind: "ClusterRole", ...metadata },
  subjects: [{ kind: "ServiceAccount", namespace: "apps", ...metadata }],
});
const { token } = (await post("/api/v1/namespaces/apps/serviceaccounts/reader/token", { spec: {} })).status;
for (const [name, path] of Object.entries({ plain: "/var/log", socket: "/run/k3s/\u001b[2J" })) {
  const spec = { containers: [{ name, image: "i" }], volumes: [{ name, hostPath: { path } }] };
  await post("/apis/apps/v1/namespaces/apps/deployments", {
    metadata: { name },
    spec: { selector: { matchLabels: { name } }, template: { metadata: { labels: { name } }, spec } },
  });
}

t.test("it gives verdicts for what it may list, and names the rest", async (t) => {
  const { exitCode, output } = await run({ kubeconfig: kubeconfigWith(token), output: "json" });
  const { verdicts, unseen } = JSON.parse(output) as MoveCheck;
  t.equal(exitCode, 1);
  t.same(
    verdicts.map(({ name, verdict }) => `${name} ${verdict}`),
    ["socket needsChange", "plain unchanged"],
  );
  const causesOf = (wanted: string) => unseen.filter(({ resource }) => resource === wanted).map(({ cause }) => cause);
  t.same(["secrets", "nodes", "pods"].map(causesOf), [["the check never reads them"], ["forbidden"], []]);
});

t.test("an administrator sees everything else, and the cluster's text stays text", async (t) => {
  const { output } = await run({ kubeconfig: server.kubeconfigFile });
  t.match(output, "it mounts /run/k3s/\\u001b[2J");
  t.match(output, /Not seen:\n {2}secrets .*\n\n/);
  t.match(output, "Runs unchanged: 1. Is replaced: 0. Needs a change: 1. Cannot run: 0.");
});

t.test("a server accepts the printed configuration", async (t) => {
  const [k3sConfig, config] = [join(folder, "k3s.yaml"), join(folder, "triarch.yaml")];
  writeFileSync(k3sConfig, "https-listen-port: 7443\ncluster-domain: 'no'\n");
  writeFileSync(config, (await run({ kubeconfig: kubeconfigWith(token), k3sConfig, output: "config" })).output);
  t.match(hostOptions("server", { config }, await readConfigFile(config, { platform }), { platform }), {
    clusterInit: false,
    settings: { "cluster-domain": "no", port: "7443", worker: "true", "service-cidr": "10.96.0.0/16" },
  });
});

t.test("a token that is not valid is an error", (t) =>
  t.rejects(run({ kubeconfig: kubeconfigWith("wrong") }), { message: /HTTP 401/, failure: { code: "rejected" } }),
);

// Follows the guide that gives a person access, and checks as that person what the cluster then allows.
import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import t from "tap";
import { findKubectl } from "../../tools/test/client-programs.ts";
import { triarchProgram } from "../../tools/test/test-clusters.ts";
import { linesNotPrinted, runBlocks, shellBlocks } from "../docs/shell-blocks.ts";
import { top } from "../support/cluster.ts";
import { enterOwnNetwork } from "../support/own-network.ts";
import { needs, needsKubectl, needsNamespaces } from "../support/requirements.ts";
import { until } from "../support/until.ts";
import { patienceMs, TestHost } from "./test-host.ts";

const options = { timeout: 300_000, skip: await needs(needsNamespaces(), needsKubectl()) };
if (!options.skip) enterOwnNetwork(["192.0.2.1"]);
t.setTimeout(options.timeout);

const securityContext = {
  runAsNonRoot: true,
  allowPrivilegeEscalation: false,
  capabilities: { drop: ["ALL"] },
  seccompProfile: { type: "RuntimeDefault" },
};
const object = (kind: string, fields: object) => ({ apiVersion: "v1", kind, metadata: { name: "x" }, ...fields });
const pod = (spec: object, container: object = {}) =>
  object("Pod", { spec: { containers: [{ name: "c", image: "i", securityContext, ...container }], ...spec } });
const service = (spec: object) => object("Service", { spec: { ports: [{ port: 80 }], ...spec } });
const hostPath = { path: "/var/lib/triarch" };
const privileged = { ...securityContext, allowPrivilegeEscalation: true, privileged: true };

const rejected: Record<string, readonly [object, RegExp]> = {
  "a privileged pod": [pod({}, { securityContext: privileged }), /violates PodSecurity.*privileged/],
  "a hostPath": [pod({ volumes: [{ name: "v", hostPath }] }), /violates PodSecurity.*hostPath/],
  "the host's processes": [pod({ hostPID: true }), /violates PodSecurity.*hostPID/],
  "the host's network": [pod({ hostNetwork: true }), /violates PodSecurity.*hostNetwork/],
  "a hostPort": [pod({}, { ports: [{ containerPort: 22, hostPort: 22 }] }), /violates PodSecurity.*hostPort/],
  "a pod in another namespace": [{ ...pod({}), metadata: { name: "x", namespace: "default" } }, /cannot create/],
  "a volume of the host": [object("PersistentVolume", { spec: { hostPath } }), /cannot create/],
  "an external IP": [service({ externalIPs: ["192.0.2.1"] }), /use a ClusterIP Service/],
  "a load balancer": [service({ type: "LoadBalancer" }), /use a ClusterIP Service/],
};

t.test("the guide's user can deploy, and cannot reach a host", options, async (t) => {
  const s1 = await TestHost.create({ name: "s1", address: "192.0.2.1" });
  t.teardown(() => s1.destroy());
  await s1.start("server", "--cluster-init", ...s1.onLoopback);
  const kubectl = [(await findKubectl(top)) ?? "kubectl", "--cache-dir", join(s1.folder, "cache")];
  const programs = `kubectl() { command ${kubectl.join(" ")} "$@"; }
    triarch() { ${process.execPath} ${triarchProgram(top)} "$@"; }\n`;
  const blocks = shellBlocks(await readFile(join(top, "docs/guides/credentials.md"), "utf8"))
    .filter(({ section }) => section === "Give a person access")
    .map((block) => ({ ...block, commands: programs + block.commands.replaceAll("/var/lib/triarch", s1.dataDir) }));
  const env = { TRIARCH_DATA_DIR: s1.dataDir };
  const { exitCode, outputs } = await runBlocks(blocks, { cwd: s1.folder, env, timeoutMs: patienceMs });
  t.equal(exitCode, 0, outputs.join(""));
  t.same(
    blocks.flatMap(({ sample = "" }, index) => linesNotPrinted(sample, outputs[index] ?? "")),
    [],
  );

  const asAlice = (...args: string[]) => s1.run(...kubectl, "--kubeconfig", "alice.kubeconfig", ...args);
  async function create(manifest: object): Promise<string> {
    await writeFile(join(s1.folder, "object.json"), JSON.stringify(manifest));
    const { stdout, stderr } = await asAlice("create", "--dry-run=server", "--validate=false", "-f", "object.json");
    return stdout + stderr;
  }
  await until("the service account", patienceMs, () => s1.kubectl("get", "-n", "dev", "serviceaccount", "default"));
  t.match(await create(pod({})), "pod/x created");
  t.match(await create(service({})), "service/x created");
  for (const [name, [manifest, reason]] of Object.entries(rejected)) t.match(await create(manifest), reason, name);
  const { exitCode: checked, stdout } = await s1.try(
    "status",
    "--check",
    "-o",
    "json",
    "--kubeconfig",
    "alice.kubeconfig",
  );
  t.equal(checked, 4, "what she may not read is not healthy");
  t.has(JSON.parse(stdout), { available: true, members: [], nodes: [] });
  t.match(stdout, /"the nodes and components".*"whether each server responds"/s);
  const forecast = await s1.try("forecast", "--kubeconfig", "alice.kubeconfig");
  t.match(forecast, { exitCode: 1, stderr: /the forecast is unknown.*system:triarch:status-reader/s });
  const unlabel = await asAlice("label", "namespace", "dev", "pod-security.kubernetes.io/enforce-");
  t.match(unlabel.stderr, /cannot patch/, "the level cannot be lifted");
});

// Follows the guides to installing, with the installed package, on five hosts in two subnets that share only the tokens.
// TRIARCH_INSTALLED names a `triarch` command that is already installed.
import assert from "node:assert/strict";
import { readFile } from "node:fs/promises";
import { loadavg } from "node:os";
import { setTimeout as delay } from "node:timers/promises";
import t, { type Test } from "tap";
import { LightLab } from "@triarch/lab";
import { argumentsFromGuide } from "../docs/install-guide.ts";
import { installPackage } from "../install/install-package.ts";
import { must } from "../support/cluster.ts";
import { needs, needsContainers, needsKubectl } from "../support/requirements.ts";
import { until } from "../support/until.ts";
import { startExtension } from "./extension.ts";
import { addHost } from "./light-host.ts";
import { healthy } from "./servers.ts";
import { patienceMs, type TestHost } from "./test-host.ts";
import { startWriter } from "./writer.ts";

const timeout = 1_200_000;
/** Memory is measured after this time without requests. */
const idleMs = 60_000;

/** Servers in two subnets have no virtual IP, so a host joins at a server's own address. */
function joinArguments(role: string, server: TestHost, token = ""): string[] {
  const command = `triarch service install ${role} --join "$URL" --token "$TOKEN"`;
  return argumentsFromGuide(command, { '"$URL"': `https://${server.address}:6443`, '"$TOKEN"': token });
}

/** Every replica responds through the Service, to a server and to a pod. The replicas are on both subnets. */
async function served(server: TestHost): Promise<void> {
  const ip = await server.kubectl("get", "service", "hello", "-o", "jsonpath={.spec.clusterIP}");
  const requests = (host: string): string =>
    `for i in $(seq 12); do busybox timeout 2 busybox wget -Y off -qO- http://${host}/ || exit 1; done`;
  const fromBoth = (output: string): true | undefined => new Set(output.trim().split("\n")).size === 2 || undefined;
  await until(`responses to ${server.name}`, patienceMs, async () =>
    fromBoth(must("wget", await server.run("sh", "-c", requests(ip)))),
  );
  await until("responses to a pod", patienceMs, async () =>
    fromBoth(await server.kubectl("exec", "deploy/hello", "--", "sh", "-c", requests("hello"))),
  );
}

/** Every server calls a webhook and an aggregated API in a pod on a2, which only s3 reaches without VXLAN. */
async function checkExtension(t: Test, first: TestHost, ...others: TestHost[]): Promise<void> {
  const onA2 = ["--field-selector=spec.nodeName=a2", "-o", "jsonpath={.items[0].metadata.name}"];
  await using extension = await startExtension(first, await first.kubectl("get", "pods", ...onA2));
  const state = ["apiservice/v1.extension.example.com", "-o", "jsonpath={.status.conditions[0].message}"];
  await until("the APIService", patienceMs, async () => {
    assert.equal(await first.kubectl("get", ...state), "all checks passed");
    return true;
  });
  for (const server of [first, ...others]) {
    const whoami = () => server.kubectl("get", "--raw", `${extension.apiPath}/whoami`);
    t.match(JSON.parse(await until("the aggregated API", patienceMs, whoami)), { user: /admin/ }, server.name);
    await t.rejects(server.kubectl("create", "quota", "denied", "--hard=pods=9"), /denied in a pod/, server.name);
  }
}

async function checkResidentMemory(t: Test, host: TestHost, megabytesMax: number): Promise<void> {
  const statuses = await Promise.all((await host.pids()).map((pid) => readFile(`/proc/${pid}/status`, "utf8")));
  const sizes = statuses.map((status) => Math.round(Number(/VmRSS:\s+(\d+)/.exec(status)?.[1]) * 0.001024));
  const total = sizes.reduce((sum, size) => sum + size);
  t.ok(total <= megabytesMax, `idle RSS of ${host.name}: ${sizes.join(" + ")} = ${total} MB, at most ${megabytesMax}`);
}

t.setTimeout(timeout);
t.test(
  "five hosts survive the loss of the first server and a restart",
  { timeout, skip: await needs(needsContainers(), needsKubectl()) },
  async (t) => {
    const lab = await LightLab.create();
    t.teardown(() => lab.destroy());
    const program = process.env["TRIARCH_INSTALLED"] ?? (await installPackage(lab.folder));
    const s1 = await addHost(lab, "s1", "192.0.2.11", program);
    const s2 = await addHost(lab, "s2", "192.0.2.12", program);
    const s3 = await addHost(lab, "s3", "198.51.100.13", program);
    const a1 = await addHost(lab, "a1", "192.0.2.21", program);
    const a2 = await addHost(lab, "a2", "198.51.100.22", program);

    const startedAtMs = performance.now();
    const elapsed = (): string => `${((performance.now() - startedAtMs) / 1000).toFixed(1)} s`;
    await s1.start(...argumentsFromGuide("triarch service install server --cluster-init"));
    const [serverToken, agentToken] = await Promise.all(
      ["server", "agent"].map((role) => s1.triarch(...argumentsFromGuide(`triarch token create --role ${role}`))),
    );
    await Promise.all([
      ...[s2, s3].map((host) => host.start(...joinArguments("server", s1, serverToken))),
      ...[a1, a2].map((host) => host.start(...joinArguments("agent", s1, agentToken), "--resolv-conf", "/dev/null")),
    ]);
    t.same(
      (await s3.status()).nodes.map(({ name }) => name),
      ["a1", "a2"],
      `all hosts joined after ${elapsed()}`,
    );
    await s1.kubectl(
      ...argumentsFromGuide("kubectl create deployment hello --image=triarch/busybox:local --replicas=2"),
      "--",
      "sh",
      "-c",
      "hostname > /tmp/index.html; exec httpd -f -p 8080 -h /tmp",
    );
    await s1.kubectl(...argumentsFromGuide("kubectl expose deployment hello --port=80 --target-port=8080"));
    await served(s1);
    const nodes = await s1.kubectl("get", "pods", "-o", "jsonpath={.items[*].spec.nodeName}");
    t.same(nodes.split(" ").sort(), ["a1", "a2"], `the workload is served across subnets after ${elapsed()}`);
    t.comment(`load average ${loadavg()[0]}`);
    await delay(idleMs);
    for (const server of [s1, s2, s3]) await checkResidentMemory(t, server, 400);
    for (const agent of [a1, a2]) await checkResidentMemory(t, agent, 200);
    await checkExtension(t, s1, s2, s3);

    const writer = startWriter(s2.kubeconfig, lab.router.enter);
    t.teardown(() => writer.stop());
    await writer.progress();
    await lab.machine("s1").unplug();
    await s1.destroy();
    await writer.progress();
    await s2.triarch(...argumentsFromGuide('triarch member remove "$NAME"', { '"$NAME"': "s1" }));
    const s4 = await addHost(lab, "s4", "192.0.2.14", program);
    await s4.start(...joinArguments("server", s2, await s2.triarch("token", "create", "--role", "server")));
    await writer.progress();
    t.comment(`replaced s1 after ${elapsed()}`);

    await Promise.all([s2, s3, s4, a1, a2].map((host) => host.crash()));
    const agents = [a1, a2].map((host) => host.launch("agent"));
    await Promise.all(agents.map((agent) => agent.waitForOutput("waiting", patienceMs)));
    await Promise.all([s4, s3].map((host) => host.start("server", "--allow-faults")));
    await Promise.all([
      s2.start("server", "--allow-faults"),
      ...agents.map((agent) => agent.waitForOutput(" is ready", patienceMs)),
    ]);
    await writer.progress();
    await served(s4);

    const { acknowledged } = await writer.stop();
    const stored = new Set((await s4.kubectl("get", "configmaps", "-o", "name")).split("\n"));
    t.same(
      acknowledged.filter((name) => !stored.has(name)),
      [],
      `none of ${acknowledged.length} acknowledged writes is lost`,
    );
    // A report of a host that has just started may still say that its kube-proxy has not synced.
    const { members } = await healthy(s4, 3);
    t.same(
      members.map(({ name }) => name),
      ["s2", "s3", "s4"],
    );
    await s4.kubectl("scale", "deployment", "hello", "--replicas=3");
    t.match(await s4.kubectl("rollout", "status", "deployment/hello"), "successfully rolled out");
    await s3.triarch("snapshot", "save", "backup.db");
    t.match(await s3.triarch("snapshot", "status", "backup.db"), "REVISION");
    t.equal((await s2.try("drill", "run", "leader-kill")).exitCode, 2, "a remote drill needs confirmation");
    const drill = await s2.try("drill", "run", "leader-kill", "--yes");
    t.match(drill, { exitCode: 0, stdout: /leader-kill: passed[^]*^lost writes +0/m });
  },
);

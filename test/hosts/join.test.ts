// One server and one agent on loopback addresses: joining, rejected joins, users, and a killed supervisor.
import { once } from "node:events";
import { existsSync } from "node:fs";
import { readdir, stat, writeFile } from "node:fs/promises";
import { createServer } from "node:net";
import { join } from "node:path";
import t from "tap";
import { discoverCa } from "@triarch/host";
import { systemPlatform as platform } from "@triarch/platform";
import { needsKubectl } from "../support/requirements.ts";
import { TestHost } from "./test-host.ts";

const timeout = 240_000;
const url = "https://127.0.61.1:6443";

t.setTimeout(timeout);
t.test("a server and an agent", { timeout, skip: await needsKubectl() }, async (t) => {
  const server = await TestHost.create({ name: "s1", address: "127.0.61.1" });
  const agent = await TestHost.create({ name: "a1", address: "127.0.61.2" });
  const other = await TestHost.create({ name: "other", address: "127.0.61.3" });
  t.teardown(() => Promise.all([server, agent, other].map((host) => host.destroy())));
  await server.start(
    "server",
    "--cluster-init",
    ...server.onLoopback,
    "--service-cidr",
    "10.50.0.0/20",
    "--timing",
    "fast",
  );
  const created = await server.try("token", "create", "--role", "agent");
  const token = created.stdout.trim();
  t.match(created.stderr, `triarch agent --join ${url} --token ${token}`);
  t.match(created.stderr, `triarch service install agent --join ${url} --token ${token}`);
  await writeFile(join(agent.folder, "agent.yaml"), "zone: east\n");
  await agent.start("agent", "--join", url, "--token", token, ...agent.onLoopback, "--config", "agent.yaml");
  t.equal(await server.kubectl("get", "nodes", "-l", "topology.kubernetes.io/zone=east", "-o", "name"), "node/a1");
  t.equal(await server.kubectl("get", "service", "kubernetes", "-o", "jsonpath={.spec.clusterIP}"), "10.50.0.1");
  t.notOk((await readdir(join(agent.dataDir, "pki"))).includes("ca.key"), "an agent has no CA key");
  t.equal((await stat(agent.dataDir)).mode & 0o777, 0o700);

  const rejected = async (message: RegExp, role: string, given: string, ...flags: string[]): Promise<void> => {
    const { exitCode, stderr } = await other.try(role, "--join", url, "--token", given, ...other.onLoopback, ...flags);
    t.match(
      { failed: exitCode !== 0, stderr, wrote: existsSync(other.dataDir) },
      { failed: true, stderr: message, wrote: false },
      message.source,
    );
  };
  const serverToken = await server.triarch("token", "create", "--role", "server");
  const [, pin = ""] = token.split(":");
  await rejected(/token is invalid/, "agent", token.replace(/.{16}$/, "0".repeat(16)));
  await rejected(/expired/, "agent", await server.triarch("token", "create", "--ttl", "1ms"));
  await rejected(/CA .* does not match/, "agent", token.replace(pin, "0".repeat(64)));
  await rejected(/does not allow joining as server/, "server", token);
  await rejected(/name a1 is already in use/, "agent", token, "--name", "a1");
  await rejected(/name s1 is already in use/, "server", serverToken, "--name", "s1");
  await rejected(/name kubernetes is reserved/, "agent", token, "--name", "kubernetes");
  await rejected(/in use by node a1/, "agent", token, "--advertise-address", agent.address);
  await rejected(/--service-cidr cannot change/, "server", serverToken, "--service-cidr", "10.60.0.0/20");
  const occupant = createServer().listen(2380, other.address).unref();
  await once(occupant, "listening");
  await rejected(/port 2380 on 127.0.61.3 is in use/, "server", serverToken);
  occupant.close();
  await t.rejects(
    discoverCa(url, pin, { now: () => Date.now() + 600_000, platform }),
    /clock skew: this host is 10m.* ahead/,
  );
  t.equal((await server.triarch("member", "list")).split("\n").length, 2, "no member was added");
  t.notMatch(
    await server.kubectl("get", "secrets", "-n", "kube-system"),
    "triarch-host-other",
    "no name stays reserved",
  );

  // A move leaves such a Node. The failed join below must not delete it.
  const oldNode = { apiVersion: "v1", kind: "Node", metadata: { name: "other", labels: { disk: "ssd" } } };
  await writeFile(join(server.folder, "node.json"), JSON.stringify(oldNode));
  await server.kubectl("create", "-f", join(server.folder, "node.json"));
  const failingKubelet = await other.try(
    "agent",
    "--join",
    url,
    "--token",
    token,
    ...other.onLoopback,
    "--kubelet-arg=tls-cert=/missing.crt",
  );
  t.match(failingKubelet.stderr, /the end of \S+kubelet.log:\s+kubelet: ENOENT.*missing.crt/, "the log has the cause");

  // The unit of an enrolled host starts after its reservation has run out.
  const enrollLongAgo = async (given: string): Promise<void> => {
    await other.triarch(
      "service",
      "install",
      "agent",
      "--unit-dir=.",
      "--join",
      url,
      "--token",
      given,
      ...other.onLoopback,
    );
    const secret = ["secret", "triarch-host-other", "-n", "kube-system"];
    const record = JSON.parse(atob(await server.kubectl("get", ...secret, "-o", "jsonpath={.data.host}"))) as object;
    const host = btoa(JSON.stringify({ ...record, joiningSinceMs: Date.now() - 600_000 }));
    await server.kubectl("patch", ...secret, "-p", JSON.stringify({ data: { host } }));
  };
  const revoked = await server.triarch("token", "create");
  await enrollLongAgo(revoked);
  await server.triarch("token", "delete", revoked.split(/[:.]/)[2] ?? "");
  t.match(await other.try("agent"), { exitCode: 1, stderr: /token is invalid/ }, "not after its token was deleted");
  await enrollLongAgo(token);
  await other.start("agent");
  t.equal(await other.stop(), 0, "but while its token is valid");
  t.match(
    await server.kubectl("get", "node", "-l", "disk=ssd", "-o", "jsonpath={.items[*].status.nodeInfo.kubeletVersion}"),
    /^v1\./,
    "it has taken over the Node that waited for it",
  );

  const kubeconfig = join(server.folder, "alice");
  await writeFile(kubeconfig, await server.triarch("kubeconfig", "--user", "alice", "--group", "dev"));
  t.match(await server.kubectl("--kubeconfig", kubeconfig, "auth", "whoami"), /alice[^]*\[dev system:authenticated\]/);
  await t.rejects(server.kubectl("--kubeconfig", kubeconfig, "get", "secrets"), /Forbidden/);
  t.equal(
    await server.kubectl("run", "p", "--image=x", "-o", "jsonpath={.spec.tolerations[*].tolerationSeconds}"),
    "10 10",
  );

  const [supervisor = NaN, orphan = NaN] = await server.pids();
  process.kill(supervisor, "SIGKILL");
  await server.stop();
  t.match(await server.status(), {
    problems: [/the supervisor is gone/],
    processes: [{ name: "apiserver", pid: orphan }],
  });
  await server.start("server");
  t.match(await server.try("server"), { exitCode: 1, stderr: /already running/ });
  t.equal(await agent.stop(), 0);
  t.equal(await server.stop(), 0);
});

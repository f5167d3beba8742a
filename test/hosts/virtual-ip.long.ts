// The virtual IP, `triarch proxy` and the loss of a whole server, with three servers and a client in one subnet.
import assert from "node:assert/strict";
import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import t, { type Test } from "tap";
import type { ClusterStatus } from "@triarch/admin";
import type { DrillReport } from "@triarch/drill";
import { hostPort } from "@triarch/host-plan";
import { hasCommand } from "@triarch/machine";
import { findKubectl } from "../../tools/test/client-programs.ts";
import { triarchProgram } from "../../tools/test/test-clusters.ts";
import { TestCluster, top } from "../support/cluster.ts";
import { needsKubectl } from "../support/requirements.ts";
import { until } from "../support/until.ts";
import { startConnector } from "./connector.ts";
import { Lab } from "./lab.ts";
import { healthy } from "./servers.ts";
import { patienceMs, type TestHost } from "./test-host.ts";

const timeout = 850_000;
const canIsolate = process.getuid?.() === 0 && (await hasCommand("ip")) && (await hasCommand("iptables"));
const options = { timeout, skip: canIsolate ? await needsKubectl() : "needs root, ip and iptables" };
const flags = ["--runtime", "hollow", "--allow-faults"];

class Site {
  readonly lab = new Lab();
  readonly servers: TestHost[] = [];
  address: string;

  constructor(address: string) {
    this.address = address;
  }

  get url(): string {
    return `https://${hostPort(this.address, 6443)}`;
  }

  add(name: string, address: string): Promise<TestHost> {
    return this.lab.addHost(name, address, triarchProgram(top));
  }

  /** The servers whose kernels have the address. */
  async holders(address = this.address): Promise<TestHost[]> {
    const shown = await Promise.all(this.servers.map((server) => server.run("ip", "address", "show", "to", address)));
    return this.servers.filter((_server, i) => shown[i]?.stdout !== "");
  }

  holder(): Promise<TestHost> {
    return until("exactly one holder", patienceMs, async () => {
      const holders = await this.holders();
      return holders.length === 1 ? holders[0] : undefined;
    });
  }

  others(server: TestHost): [TestHost, TestHost] {
    const [first, second] = this.servers.filter((other) => other !== server);
    assert.ok(first && second);
    return [first, second];
  }

  async connect(t: Test, url = this.url) {
    const connector = startConnector(url, join(this.servers[0]?.dataDir ?? "", "pki/ca.crt"), this.lab.enter("c1"));
    t.teardown(() => connector.stop());
    await connector.servedAfter(0);
    return connector;
  }
}

async function statusOf(server: TestHost): Promise<ClusterStatus> {
  return JSON.parse((await server.try("status", "-o", "json")).stdout) as ClusterStatus;
}

/** The holder also leads the store, which is the slowest case. */
async function losePower(t: Test, site: Site): Promise<void> {
  const holder = await site.holder();
  const [other] = site.others(holder);
  if (!(await statusOf(other)).members.some(({ name, role }) => name === holder.name && role === "leader"))
    await other.triarch("move-leader", holder.name);
  const connector = await site.connect(t);
  await site.lab.unplug(holder);
  const lostAtMs = Date.now();
  await holder.crash();
  const gapMs = (await connector.servedAfter(lostAtMs)) - lostAtMs;
  t.ok(gapMs < 2_000, `clients are served again after ${gapMs} ms`);
  const successor = await site.holder();
  t.not(successor.name, holder.name, "the kernel removes the address of a killed supervisor");
  await site.lab.plug(holder);
  await holder.start("server");
  await healthy(other, 3);
  t.equal((await site.holder()).name, successor.name, "the address does not move back");
}

async function stopGracefully(t: Test, site: Site): Promise<void> {
  const holder = await site.holder();
  const connector = await site.connect(t);
  const sinceMs = Date.now();
  t.equal(await holder.stop(), 0);
  await connector.servedAfter(Date.now());
  const attempts = (await connector.stop()).filter(({ startedAtMs }) => startedAtMs >= sinceMs);
  const slowestMs = Math.max(...attempts.map(({ startedAtMs, endedAtMs }) => endedAtMs - startedAtMs));
  const failed = attempts.filter(({ error }) => error !== undefined);
  t.strictSame(failed, [], `none of ${attempts.length} connections fails; the slowest takes ${slowestMs} ms`);
  t.notMatch((await holder.run(site.address.includes(":") ? "ip6tables" : "iptables", "-S")).stdout, "virtual-ip");
  await holder.start("server");
  await healthy(holder, 3);
}

/** Restarts other servers until the holder of the address also leads the scheduler and the controller manager. */
async function gatherRoles(site: Site): Promise<TestHost> {
  const holder = await site.holder();
  await until(`both Leases on ${holder.name}`, 2 * patienceMs, async () => {
    const { components } = await healthy(holder, 3);
    const other = site
      .others(holder)
      .find(({ name }) => components.some((lease) => lease.holder.startsWith(`${name}_`)));
    if (other === undefined) return components.every((lease) => lease.holder !== "") || undefined;
    await other.stop();
    await other.start("server");
    return undefined;
  });
  return holder;
}

function checkDrill(t: Test, { checks, faults, longestGapMs, controllersActMs }: DrillReport, target?: string): void {
  t.strictSame(
    checks.filter(({ result }) => result !== "passed"),
    [],
  );
  t.match(faults, [{ kind: "server-loss", target: target ?? String }]);
  t.ok((longestGapMs ?? Infinity) < 2_000, `the longest gap between writes is ${longestGapMs} ms`);
  // `npm run bench -- drills --only server-loss` compares this time with its target.
  t.type(controllersActMs, "number", `the successors act after ${controllersActMs} ms`);
}

t.setTimeout(timeout);
await t.test("IPv4", options, async (t) => {
  const site = new Site("192.0.2.100");
  const { lab, servers } = site;
  t.teardown(() => lab.destroy());
  await lab.addRouter();
  for (const i of [1, 2, 3]) servers.push(await site.add(`s${i}`, `192.0.2.1${i}`));
  const [s1, s2, s3] = servers;
  assert.ok(s1 && s2 && s3);
  const client = await site.add("c1", "192.0.2.50");
  const agent = await site.add("a1", "198.51.100.21");

  await t.test("hosts join through the address", async (t) => {
    await s1.start("server", "--cluster-init", ...flags, "--virtual-ip", site.address);
    const created = await s1.try("token", "create", "--role", "server");
    t.match(created.stderr, `--join ${site.url} `);
    const joining = ["--join", site.url, ...flags, "--token"];
    await Promise.all([s2, s3].map((server) => server.start("server", ...joining, created.stdout.trim())));
    await agent.start("agent", ...joining, await s1.triarch("token", "create"));
    await healthy(s2, 3);
    t.match(await readFile(s3.kubeconfig, "utf8"), `server: ${site.url}\n`);
    t.match(await s2.triarch("kubeconfig"), `server: ${site.url}\n`);
    t.equal(await s3.kubectl("get", "nodes", "-o", "name"), "node/a1");
    t.match(await s2.triarch("status"), `virtual IP ${site.address}: held by ${(await site.holder()).name}`);
  });

  await t.test("the holder loses power", (t) => losePower(t, site));
  await t.test("the holder stops", (t) => stopGracefully(t, site));

  const kubeconfig = join(client.folder, "kubeconfig");
  await t.test("the server-loss drill", async (t) => {
    await writeFile(kubeconfig, await s1.triarch("kubeconfig"));
    const holder = await gatherRoles(site);
    const { stdout, stderr } = await client.try(
      "drill",
      "run",
      "server-loss",
      "--kubeconfig",
      kubeconfig,
      "--yes",
      "-o",
      "json",
    );
    assert.ok(stdout, stderr);
    checkDrill(t, JSON.parse(stdout) as DrillReport, holder.name);
    await healthy(s1, 3);
  });

  await t.test("the holder's supervisor hangs", async (t) => {
    const holder = await site.holder();
    const [supervisor] = await holder.pids();
    assert.ok(supervisor);
    process.kill(supervisor, "SIGSTOP");
    const successor = await until("a successor", 30_000, async () => {
      const current = await site.holder();
      return current === holder ? undefined : current;
    }).finally(() => process.kill(supervisor, "SIGCONT"));
    await healthy(holder, 3);
    t.strictSame((await statusOf(holder)).virtualIp?.holders, [successor.name]);
  });

  await t.test("the holder is cut off and returns", async (t) => {
    const holder = await site.holder();
    const connector = await site.connect(t);
    await lab.unplug(holder);
    await connector.servedAfter(Date.now());
    const successor = await site.holder();
    t.not(successor.name, holder.name);
    await lab.plug(holder);
    await healthy(holder, 3);
    await delay(4_000);
    t.strictSame((await statusOf(holder)).virtualIp?.holders, [successor.name]);
  });

  await t.test("no server keeps it without a quorum", async (t) => {
    const holder = await site.holder();
    const others = site.others(holder);
    for (const server of others) await lab.unplug(server);
    await until("the release", 15_000, async () => (await site.holders()).length === 0 || undefined);
    t.strictSame((await statusOf(holder)).virtualIp?.holders, []);
    for (const server of others) await lab.plug(server);
    await site.connect(t);
    await healthy(holder, 3);
  });

  await t.test("it changes on a running cluster", async (t) => {
    const set = (address: string) => s1.try("config", "set", "virtual-ip", address);
    t.match(await set("198.51.100.9"), { exitCode: 1, stderr: /is not in a subnet of/ });
    t.match(await set(client.address), { exitCode: 1, stderr: /is in use/ });
    const former = site.address;
    site.address = "192.0.2.101";
    t.match(await set(site.address), { exitCode: 0 });
    await site.connect(t);
    t.strictSame((await site.holders(former)).length, 0);
    t.match(await readFile(s2.kubeconfig, "utf8"), `server: ${site.url}\n`);
    await healthy(s1, 3);
  });

  await t.test("the proxy follows the membership", async (t) => {
    // This kubeconfig names one server, and its user may not read the servers' endpoints.
    await writeFile(kubeconfig, await s1.triarch("kubeconfig", "--user", "ada", "--server", s1.address));
    const proxy = client.launch("proxy", "--kubeconfig", kubeconfig);
    const listed = (...hosts: TestHost[]) =>
      `servers: ${hosts.map(({ address }) => `https://${address}:6443`).join(", ")}\n`;
    await proxy.waitForOutput(listed(s1, s2, s3), patienceMs);
    t.match(await client.try("proxy", "--kubeconfig", kubeconfig), { stderr: /choose another --port/ });
    const kubectl = [(await findKubectl(top)) ?? "kubectl", "--kubeconfig", kubeconfig, "--cache-dir", client.folder];
    const whoAmI = () => client.run(...kubectl, "--server", "https://127.0.0.1:7443", "auth", "whoami");
    t.match(await whoAmI(), { stdout: /Username +ada/ });
    await s2.triarch("member", "remove", "s1");
    await proxy.waitForOutput(listed(s2, s3), patienceMs);
    await s1.stop();
    t.match(await whoAmI(), { stdout: /Username +ada/ });
    t.equal(await client.stop(), 0);
  });

  await t.test("bad values fail with a remedy", async (t) => {
    const init = (address: string) => client.try("server", "--cluster-init", ...flags, "--virtual-ip", address);
    t.match(await init("198.51.100.9"), { exitCode: 2, stderr: /is not in a subnet of c1[^]*triarch proxy/ });
    t.match(await init(client.address), { exitCode: 2, stderr: /is an address of c1[^]*choose an unused address/ });
    t.match(await init(s2.address), { exitCode: 2, stderr: /is in use[^]*choose an unused address/ });
    const up = await client.try(
      "up",
      "--runtime",
      "hollow",
      "--data-dir",
      client.dataDir,
      "--virtual-ip",
      site.address,
    );
    t.match(up, { exitCode: 2, stderr: /a local cluster has no virtual IP[^]*triarch server/ });
  });
});

await t.test("IPv6", options, async (t) => {
  const site = new Site("2001:db8:1::100");
  t.teardown(() => site.lab.destroy());
  await site.lab.addRouter();
  for (const i of [1, 2, 3]) site.servers.push(await site.add(`s${i}`, `2001:db8:1::1${i}`));
  await site.add("c1", "2001:db8:1::50");
  const [first] = site.servers;
  assert.ok(first);
  await first.start(
    "server",
    "--cluster-init",
    ...flags,
    "--cluster-cidr=fd21:10::/56",
    "--service-cidr=fd21:20::/112",
  );
  const token = await first.triarch("token", "create", "--role", "server");
  const joining = ["server", "--join", `[${first.address}]`, "--token", token, ...flags];
  await Promise.all(site.others(first).map((server) => server.start(...joining)));
  await healthy(first, 3);
  await first.triarch("config", "set", "virtual-ip", site.address);
  await t.test("the holder loses power", (t) => losePower(t, site));
  await t.test("the holder stops", (t) => stopGracefully(t, site));
});

await t.test("a local cluster", options, async (t) => {
  const cluster = await TestCluster.create({ runtime: "hollow", basePort: 29_000 });
  t.teardown(() => cluster.destroy());
  await cluster.up();
  const set = await cluster.triarch(["config", "set", "virtual-ip", "192.0.2.100"]);
  t.match(set, { exitCode: 2, stderr: /a local cluster has no virtual IP/ });
  const { stdout } = await cluster.triarch(["drill", "run", "server-loss", "-o", "json"], { timeoutMs: patienceMs });
  checkDrill(t, JSON.parse(stdout) as DrillReport);
});

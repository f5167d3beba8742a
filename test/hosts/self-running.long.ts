// Three voters, a standby and a pool's worker, each in a network namespace, under load through the virtual IP. The keys
// are rotated, every host is upgraded, and a server and the worker are destroyed. The cluster must heal by itself.
import assert from "node:assert/strict";
import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import t from "tap";
import { hasCommand } from "@triarch/machine";
import { must } from "../support/cluster.ts";
import { poolManifest, untilPoolHas } from "../support/node-pool.ts";
import { needsKubectl } from "../support/requirements.ts";
import { until } from "../support/until.ts";
import { FakeCloud } from "./fake-cloud.ts";
import { Installation, laterVersion } from "./installation.ts";
import { Lab } from "./lab.ts";
import { configMaps, healthy } from "./servers.ts";
import type { TestHost } from "./test-host.ts";
import { startWriter } from "./writer.ts";

const timeout = 1_500_000;
const healingMsMax = 300_000;
const virtualIp = "192.0.2.100";
const canIsolate = process.getuid?.() === 0 && (await hasCommand("ip"));
const options = { timeout, skip: canIsolate ? await needsKubectl() : "needs root and ip" };

t.setTimeout(timeout);
t.test("a cluster that runs itself", options, async (t) => {
  const lab = new Lab();
  const installation = await Installation.create();
  await lab.addRouter();
  const add = (name: string, number: number) => lab.addHost(name, `192.0.2.${number}`, installation.program);
  const [s1, s2, s3, standby] = [await add("s1", 11), await add("s2", 12), await add("s3", 13), await add("s4", 14)];
  const machines = [await add("m1", 21), await add("m2", 22)];
  const cloud = await FakeCloud.create(
    machines.map(({ name, address }) => ({ address, enter: lab.enter(name), program: installation.program })),
  );
  t.teardown(async () => {
    await lab.destroy();
    await cloud.destroy();
    await installation.remove();
  });

  const flags = ["--runtime", "hollow", "--providers-dir", cloud.folder];
  const timing = ["--timing", "fast", "--server-replace-after", "20s"];
  await s1.start("server", "--cluster-init", ...flags, ...timing, "--virtual-ip", virtualIp);
  const joining = ["server", "--join", virtualIp, "--token", await s1.triarch("token", "create", "--role", "server")];
  for (const server of [s2, s3]) await server.start(...joining, ...flags);
  await standby.start(...joining, ...flags, "--standby");

  // The standby is the one server that is sure to survive.
  const kubectl = (...args: string[]) => standby.kubectl(...args);
  const run = async (...args: string[]) => must(args.join(" "), await standby.tryPatiently(...args));
  const pool = poolManifest({ size: 1, provider: { type: "exec", name: "fake" }, replaceAfter: "30s" });
  await writeFile(join(standby.folder, "pool.json"), pool);
  await kubectl("apply", "-f", join(standby.folder, "pool.json"));
  const [worker = ""] = await untilPoolHas(kubectl, 1);
  await kubectl("create", "deployment", "web", "--image=web");
  await kubectl("create", "secret", "generic", "password", "--from-literal=value=open");
  const writer = startWriter(standby.kubeconfig, lab.enter(), `https://${virtualIp}:6443`);
  t.teardown(() => writer.stop());
  await writer.progress();

  await t.test("the CAs and the key of Secrets are replaced", async (t) => {
    const fingerprints = async () =>
      JSON.parse(await kubectl("get", "host", "s1", "-o", "jsonpath={.status.keyFingerprints}")) as Record<
        string,
        string
      >;
    const [before, oldCa] = [await fingerprints(), await readFile(join(s1.dataDir, "pki/ca.crt"), "utf8")];
    await run("certs", "rotate-ca");
    await run("secrets-encryption", "rotate");
    const after = await fingerprints();
    const unchanged = Object.keys(before).filter((name) => before[name] === after[name]);
    t.strictSame(unchanged, ["sa"], `of ${Object.keys(before).join(", ")}`);
    t.notMatch(await readFile(join(s1.dataDir, "pki/ca.crt"), "utf8"), oldCa.trim(), "the old CA is not trusted");
    t.strictSame(writer.failures(), [], "no write failed");
  });

  await t.test("every host is upgraded", async (t) => {
    await installation.install(laterVersion());
    await until(
      "every host to notice the new version",
      healingMsMax,
      async () => {
        const { stdout } = await standby.try("upgrade", "--dry-run");
        return stdout.includes(`, ${worker}`) || undefined;
      },
      2_000,
    );
    await run("upgrade");
    const versions = await kubectl("get", "hosts", "-o", "jsonpath={.items[*].status.version}");
    t.strictSame(versions.split(" "), Array(5).fill(laterVersion()));
    t.strictSame(await untilPoolHas(kubectl, 1), [worker], "a restart is no reason for a replacement");
    await writer.progress();
  });

  await t.test("a server and the worker are destroyed, and both are replaced", async (t) => {
    await healthy(standby, 3);
    const holds = async (server: TestHost) =>
      (await server.run("ip", "address", "show", "to", virtualIp)).stdout !== "";
    const victim = await until("a voter that holds the virtual IP", healingMsMax, async () => {
      for (const server of [s1, s2, s3]) if (await holds(server)) return server;
      return undefined;
    });
    await run("move-leader", victim.name);
    await Promise.all([lab.unplug(victim), lab.unplug(machines[0]!)]);
    await Promise.all([victim.destroy(), cloud.powerOff(worker)]);

    // From here on the test only reads.
    await writer.progress();
    const expected = [s1, s2, s3, standby].filter((server) => server !== victim).map(({ name }) => name);
    await until(
      "three voters",
      healingMsMax,
      async () => {
        const voters = (await standby.status()).members.filter(({ role }) => role === "leader" || role === "follower");
        return assert.deepEqual(voters.map(({ name }) => name).sort(), expected) ?? true;
      },
      2_000,
    );
    const replacement = await untilPoolHas(kubectl, 1, [worker]);
    t.strictSame(await cloud.machines(), replacement, "the dead machine is deleted");
    await until(
      "the pod to run on the new worker",
      healingMsMax,
      async () => {
        const pods = await kubectl("get", "pods", "-o", "jsonpath={.items[*].spec.nodeName} {.items[*].status.phase}");
        return assert.equal(pods, `${replacement[0]} Running`) ?? true;
      },
      2_000,
    );
    await t.resolves(healthy(standby, 3), "status shows no problem");
  });

  await writer.progress();
  const { acknowledged, failures } = await writer.stop();
  t.comment(
    `${acknowledged.length} writes acknowledged, ${failures.length} failed: ${failures.slice(0, 5).join("; ")}`,
  );
  const stored = new Set((await configMaps(standby)).map((name) => `configmap/${name}`));
  t.strictSame(
    acknowledged.filter((name) => !stored.has(name)),
    [],
    "no acknowledged write is lost",
  );
  t.equal(atob(await kubectl("get", "secret", "password", "-o", "jsonpath={.data.value}")), "open");
});

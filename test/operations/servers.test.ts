// One short scenario for each risky operation, in sequence on one cluster of three servers. The scripts in
// test/scenario/cases add load, faults and time limits.
import assert from "node:assert/strict";
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import t from "tap";
import { LightLab } from "@triarch/lab";
import { publicKeyPin } from "@triarch/pki";
import { Installation, laterVersion } from "../hosts/installation.ts";
import { addHost } from "../hosts/light-host.ts";
import { formCluster, healthy } from "../hosts/servers.ts";
import { patienceMs, type TestHost } from "../hosts/test-host.ts";
import { must } from "../support/cluster.ts";
import { needs, needsKubectl, needsNamespaces } from "../support/requirements.ts";
import { until } from "../support/until.ts";

const options = { timeout: 540_000, skip: await needs(needsNamespaces(), needsKubectl()) };
const virtualIp = "192.0.2.100";
const flags = ["--runtime", "hollow"];
/** Each poll starts a process. */
const pollMs = 1_000;

function eventually<T>(what: string, look: () => Promise<T | undefined>): Promise<T> {
  return until(what, patienceMs, look, pollMs);
}

async function operate(server: TestHost, ...args: string[]): Promise<void> {
  must(`triarch ${args.join(" ")}`, await server.tryPatiently(...args));
}

/** Reads through the virtual IP, which has no holder for a moment after a server restarts. */
function read(server: TestHost, path: string, ...args: string[]): Promise<string> {
  return eventually(`kubectl ${args.join(" ")}`, () => server.kubectl(...args, "-o", `jsonpath={${path}}`));
}

async function password(server: TestHost): Promise<string> {
  return atob(await read(server, ".data.password", "get", "secret", "early"));
}

async function encryptionOf(server: TestHost) {
  return JSON.parse(await server.triarch("secrets-encryption", "status", "-o", "json")) as {
    readonly currentKey: string;
    readonly keys: readonly { readonly name: string; readonly secrets: number }[];
  };
}

function holderAmong(servers: readonly TestHost[]): Promise<TestHost> {
  return eventually("exactly one holder of the virtual IP", async () => {
    const shown = await Promise.all(servers.map((server) => server.run("ip", "address", "show", "to", virtualIp)));
    const holders = servers.filter((_server, i) => shown[i]?.stdout !== "");
    return holders.length === 1 ? holders[0] : undefined;
  });
}

t.setTimeout(options.timeout);
t.test("operations on three servers", options, async (t) => {
  const installation = await Installation.create();
  t.teardown(() => installation.remove());
  const lab = await LightLab.create();
  t.teardown(() => lab.destroy());
  const add = (number: number) => addHost(lab, `s${number}`, `192.0.2.1${number}`, installation.program);
  const servers = [await add(1), await add(2), await add(3)] as const;
  const [s1, s2, s3] = servers;
  await formCluster(servers, () => flags, "--virtual-ip", virtualIp, "--server-replace-after", "15s");
  await healthy(s1, 3);
  await s1.kubectl("create", "secret", "generic", "early", "--from-literal=password=swordfish");

  await t.test("a Secrets key rotation rewrites every Secret", async (t) => {
    const before = await encryptionOf(s1);
    await operate(s2, "secrets-encryption", "rotate");
    const { currentKey, keys } = await encryptionOf(s3);
    const used = keys.filter(({ secrets }) => secrets > 0).map(({ name }) => name);
    t.not(currentKey, before.currentKey);
    t.same(used, [currentKey]);
    t.equal(await password(s3), "swordfish");
  });

  await t.test("a CA rotation gives every server the same new CA", async (t) => {
    const pinOf = async ({ dataDir }: TestHost) => publicKeyPin(await readFile(join(dataDir, "pki/ca.crt"), "utf8"));
    const before = await pinOf(s1);
    await operate(s1, "certs", "rotate-ca");
    const after = await pinOf(s1);
    t.not(after, before);
    t.same([await pinOf(s2), await pinOf(s3)], [after, after]);
    t.equal(await password(s2), "swordfish");
    await healthy(s1, 3);
  });

  await t.test("config set reaches every API server", async (t) => {
    const dryRun = ["run", "p", "--image=x", "--dry-run=server"];
    const tolerations = (server: TestHost) =>
      read(server, "..tolerationSeconds", ...dryRun, `--server=https://${server.address}:6443`);
    t.not(await tolerations(s1), "10 10");
    await operate(s1, "config", "set", "timing", "fast");
    for (const server of servers) t.equal(await tolerations(server), "10 10", server.name);
    await healthy(s1, 3);
  });

  await t.test("an upgrade restarts every server on the new version", async (t) => {
    const version = laterVersion();
    await installation.install(version);
    await operate(s1, "upgrade");
    t.same((await read(s2, ".items[*].status.version", "get", "hosts")).split(" "), [version, version, version]);
    await healthy(s1, 3);
  });

  const standby = await add(4);
  const token = await s1.triarch("token", "create", "--role", "server");
  await standby.start("server", "--join", s1.address, "--token", token, "--standby", ...flags);
  const lost = await holderAmong(servers);
  const survivors = [...servers.filter((server) => server !== lost), standby];
  await lab.machine(lost.name).unplug();
  await lost.crash();

  await t.test("the virtual IP moves when its holder loses power", async (t) => {
    await holderAmong(survivors);
    t.match(await readFile(standby.kubeconfig, "utf8"), `server: https://${virtualIp}:6443\n`);
    t.equal(await password(standby), "swordfish");
  });

  await t.test("the standby replaces the lost voter", async (t) => {
    const expected = survivors.map(({ name }) => name);
    await eventually("the replacement", async () => {
      const { members } = await standby.status();
      assert.deepEqual(members.map(({ name }) => name).sort(), expected);
      return true;
    });
    await healthy(standby, 3);
    await t.resolves(standby.kubectl("create", "configmap", "late"));
  });
});

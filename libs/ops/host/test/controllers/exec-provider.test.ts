import { existsSync } from "node:fs";
import { chmod, mkdir, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import t, { type Test } from "tap";
import { systemPlatform } from "@triarch/platform";
import { execProvider } from "../../src/controllers/system/exec-provider.ts";

const never = new AbortController().signal;
const machine = {
  name: "web-0123ab-x7k2p",
  zone: "b",
  taints: [],
  agentConfig: async () => "token: triarch1:aa:b.c\n",
};

async function provider(t: Test, programs: Record<string, string>, parameters = {}) {
  const providersDir = t.testdir();
  const folder = join(providersDir, "cloud");
  await mkdir(folder);
  for (const [name, body] of Object.entries(programs))
    await writeFile(join(folder, name), body.startsWith("#!") ? body : `#!/bin/sh\n${body}\n`, { mode: 0o755 });
  const names = { name: "cloud", pool: "web", clusterId: "0123ab", prefix: "web-0123ab-" };
  return { folder, ...execProvider(systemPlatform, { providersDir, ...names, parameters }) };
}

t.test("values arrive as text in the environment, and the token only on standard input", async (t) => {
  const size = "$(touch injected); `touch injected`";
  const cloud = await provider(t, { create: "env > env; cat > input" }, { size });
  await cloud.create(machine, never);
  const env = await readFile(join(cloud.folder, "env"), "utf8");
  for (const line of [`PARAMETER_SIZE=${size}`, `MACHINE_NAME=${machine.name}`, "MACHINE_ZONE=b", "POOL_NAME=web"])
    t.ok(env.split("\n").includes(line), line);
  t.notMatch(env, "triarch1:");
  t.equal(await readFile(join(cloud.folder, "input"), "utf8"), await machine.agentConfig());
  t.notOk(existsSync(join(cloud.folder, "injected")));
});

t.test("a list may have CRLF and a BOM", async (t) => {
  const cloud = await provider(t, { list: String.raw`printf '\357\273\277a\r\nb\tc\r\n\r\n'` });
  t.strictSame(await cloud.list(never), ["a", "b", "c"]);
});

t.test("a failure names its cause, without the token", async (t) => {
  const cloud = await provider(t, { create: "cat >&2; echo quota >&2; exit 3", list: "#!/bin/sh\r\n", delete: "true" });
  await t.rejects(cloud.create(machine, never), /create exited with 3: token: \[token\] quota$/);
  await t.rejects(cloud.list(never), /CRLF/);
  await chmod(join(cloud.folder, "delete"), 0o644);
  await t.rejects(cloud.delete(machine, never), /chmod \+x/);
  const options = { providersDir: "/", pool: "", clusterId: "", prefix: "", parameters: {} };
  t.throws(() => execProvider(systemPlatform, { ...options, name: "../bin" }), /not the name of a provider/);
});

t.test("an abort ends the program and what it started", async (t) => {
  const cloud = await provider(t, {
    create: "(trap '' TERM; exec sleep 600) & echo $! > pid.new; mv pid.new pid; wait",
  });
  const stop = new AbortController();
  const call = cloud.create(machine, stop.signal);
  for (let i = 0; i < 3_000 && !existsSync(join(cloud.folder, "pid")); i++) await delay(10);
  const stat = `/proc/${(await readFile(join(cloud.folder, "pid"), "utf8")).trim()}/stat`;
  stop.abort(new Error("no result"));
  await t.rejects(call, /was stopped: no result/);
  const isRunning = async () => /\) [^Z]/.test(await readFile(stat, "utf8").catch(() => ""));
  for (let i = 0; i < 3_000 && (await isRunning()); i++) await delay(10);
  t.notOk(await isRunning());
});

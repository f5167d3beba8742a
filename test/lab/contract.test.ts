// What both back ends of the lab promise, and what the light one adds.
import { existsSync, readdirSync } from "node:fs";
import { hostname } from "node:os";
import { basename } from "node:path";
import t, { type Test } from "tap";
import { LightLab, needsLab, SystemdLab, type Lab, type Machine } from "@triarch/lab";
import { needsNamespaces } from "../support/requirements.ts";
import { until } from "../support/until.ts";

const timeout = 900_000;
const light = { timeout, skip: await needsNamespaces() };

/** No port is open, so a machine that is reached rejects the connection. */
async function reaches(from: Machine, to: Machine): Promise<boolean> {
  const { stderr } = await from.attempt(`LC_ALL=C timeout 2 bash -c ': < /dev/tcp/${to.address}/9'`);
  return stderr.includes("Connection refused");
}

async function checkContract(t: Test, lab: Lab<{ name: string; address: string }>): Promise<void> {
  t.teardown(() => lab.destroy());
  const first = await lab.addMachine({ name: "first", address: "192.0.2.11" });
  const second = await lab.addMachine({ name: "second", address: "198.51.100.12" });
  const returns = () => until("a response", 30_000, async () => (await reaches(first, second)) || undefined);
  t.equal(lab.machine("second"), second);
  t.equal(await first.run('echo "$(hostname) $WORD"', { env: { WORD: "runs" } }), "first runs");
  await t.rejects(first.run("echo reason; false; true"), /first: .* exited with 1:\nreason/);
  t.ok(await returns(), "the router joins the subnets");
  t.match(await second.run("ip route show default"), "default via 198.51.100.1 dev eth0");
  t.equal(await lab.router.run("ip route show default"), "", "no route leaves the lab");

  for (const keepsCarrier of [false, true]) {
    await second.unplug({ keepsCarrier });
    t.notOk(await reaches(first, second), "an unplugged machine is silent");
    t.equal((await second.run("ip link show eth0")).includes("LOWER_UP"), keepsCarrier);
    await second.plug();
    t.ok(await returns());
  }
  await lab.destroy();
  t.notOk(existsSync(lab.folder));
}

t.setTimeout(timeout);

t.test("the light back end", light, async (t) => checkContract(t, await LightLab.create()));

t.test("the systemd back end", { timeout, skip: await needsLab() }, async (t) =>
  checkContract(t, await SystemdLab.create({ network: "two-subnets" })),
);

t.test("a light machine with its own files", light, async (t) => {
  await using lab = await LightLab.create();
  const machine = await lab.addMachine({ name: "own", address: "192.0.2.11", hasOwnFiles: true });
  const files = ["/etc", "/opt", "/run", "/var/lib", "/var/log"].map((folder) => `${folder}/${basename(lab.folder)}`);
  await machine.run(`touch ${files.join(" ")}`);
  t.strictSame(files.filter(existsSync), []);
  t.equal(await machine.network.run("hostname"), `${hostname()}\n`);

  const namespaces = () => readdirSync("/run/netns").filter((name) => name.startsWith(basename(lab.folder)));
  t.equal(namespaces().length, 2, "the leak check can find the namespaces");
  machine.resources.defer(async () => {
    t.equal(await machine.run("hostname"), "own", "it outlasts a test's resources");
  });
  await lab.destroy();
  t.strictSame(namespaces(), []);
});

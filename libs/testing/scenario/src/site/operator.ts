// Promise 9. The operator starts what has stopped, reads `status` and the hosts' output, and runs the commands that they
// print. A problem with no such command has to end by itself.
import { expect } from "../violation.ts";
import { scheduleCommand } from "./backups.ts";
import { lastLines, type Host } from "./host.ts";
import { giveUpVolume } from "./lost-volumes.ts";
import { fetchSetAside } from "./set-aside.ts";
import type { Site } from "./site.ts";
import { commandsIn, type Problem, type Status } from "./status.ts";

const convergenceSeconds = 240;
const pauseSeconds = 2;
/** It records the past, and is shown for a day. */
const lastingProblem = "backupGap";

/**
 * @param firstPauseSeconds lets the effects of the last step show in `status`
 * @returns the status of the healthy cluster
 */
export function converge(site: Site, firstPauseSeconds = pauseSeconds): Promise<Status> {
  let attempts = 0;
  return site.time.within(convergenceSeconds, "no dead end", async () => {
    await site.time.sleep(attempts++ === 0 ? firstPauseSeconds : pauseSeconds);
    for (const host of site.hosts) await revive(site, host);
    for (const { name, isReady, output } of site.hosts) expect(isReady, `${name} is not ready: ${lastLines(output)}`);
    const status = await site.server.status();
    const problems = status.problemDetails.filter(({ code }) => code !== lastingProblem);
    for (const problem of [...problems, ...(status.snapshots?.risks ?? [])]) await follow(site, problem);
    expect(problems.length === 0, problems.map(({ message, remedy = "" }) => `${message}; ${remedy}`).join(" / "));
    for (const { name } of site.hosts) {
      const state = status.hosts.find((host) => host.name === name)?.state;
      expect(state === "Ready", `status shows ${name} as ${state ?? "missing"}`);
    }
    expect(
      status.members.some(({ role }) => role === "leader"),
      "status shows no leader",
    );
    return status;
  });
}

async function revive(site: Site, host: Host): Promise<void> {
  const latest = host.output.trim().split("\n").at(-1) ?? "";
  const [, ...flags] = commandsIn(latest).find(([command]) => command === host.role) ?? [];
  // A lost address is back when its step ends, although the host's latest line may still offer a move.
  if (flags.length === 0 || flags.includes("--advertise-address")) return host.launch();
  site.say(`${host.name} says: ${lastLines(host.output)}`);
  const other = site.servers.find((server) => server !== host && server.isReady);
  expect(other !== undefined, `${host.name} has no server to join`);
  const values = new Map([["URL", other.url]]);
  if (flags.includes("TOKEN")) values.set("TOKEN", await other.query("token", "create", "--role", host.role));
  await host.stop();
  host.launch(...flags.map((flag) => values.get(flag) ?? flag));
}

async function follow(site: Site, problem: Problem): Promise<void> {
  const { code, remedy = "" } = problem;
  const { server, model } = site;
  const [command = []] = commandsIn(remedy);
  if (["maintenance", "upgradeFailed", "rotationHeld", "replacedKeyOpensBackups"].includes(code))
    await server.triarch(...command);
  if (code === "volumeMissing") await giveUpVolume(site, problem);
  if (code === "volumeSetAside") await fetchSetAside(site, problem);
  if (code === "machineAwaited") await accountFor(site, command);
  if (code === "retentionHeld") await server.triarch(...(await scheduleCommand(site, server, model.policy)));
  if (code === "recoveryKeyNotExported") await exportKey(site, command);
  const [, node] = /`kubectl delete node (s\d+)` if it is gone/.exec(remedy) ?? [];
  if (node !== undefined && !site.servers.some(({ name }) => name === node)) {
    site.say(`${server.name}$ kubectl delete node ${node}`);
    await server.api("DELETE", `/api/v1/nodes/${node}`);
  }
}

/** Only a machine that no longer exists is declared off. On a removed server triarch is started, and exits by itself. */
async function accountFor(site: Site, command: readonly string[]): Promise<void> {
  const name = command.at(-1) ?? "";
  [...site.removed].find((host) => host.name === name)?.launch();
  if (site.destroyed.has(name)) await site.server.triarch(...command);
}

async function exportKey({ server, model }: Site, command: readonly string[]): Promise<void> {
  await server.triarch(...command);
  model.keys.set("recovery", await server.machine.read("FILE"));
}

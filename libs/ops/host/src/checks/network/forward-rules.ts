// Rules that stop the pods' traffic although kube-proxy accepts it. A packet must pass every table, and kube-proxy writes
// only those of the `iptables` command.
import { hasWorker, type HostOutline } from "@triarch/host-files";
import { typedSettings } from "@triarch/plans";
import { advisory, check, type Check } from "../check.ts";
import type { RunProgram } from "./firewall-checks.ts";
import { admitsPods, denyingNftTables } from "./nft-ruleset.ts";
import type { ProbeResults } from "../probe-results.ts";

/** @returns only findings */
export async function checkForwardRules(
  host: HostOutline,
  run: RunProgram,
  probed: ProbeResults,
): Promise<readonly Check[]> {
  const [podRange = ""] = typedSettings(host.settings).clusterCidr;
  const family = podRange.includes(":") ? "ip6" : "ip";
  const forwards = probed.betweenPods === true && probed.toServices === true;
  const admitsHosts = probed.inbound?.values().every(Boolean) === true;
  const groups = await Promise.all([
    unreadableTables(family, run),
    otherBackEnd(`${family}tables`, run, forwards && admitsHosts),
    hasWorker(host) && !forwards ? ownNftTables(family, "forward", podRange, run) : [],
    hasWorker(host) && probed.toServices !== true ? ownNftTables(family, "input", podRange, run) : [],
  ]);
  return groups.flat().map(advisory);
}

async function unreadableTables(family: string, run: RunProgram): Promise<Check[]> {
  const { stdout } = await run(`${family}tables-save`, []);
  return [...stdout.matchAll(/^# Table `(filter|nat)' is incompatible/gm)].map(([, table]) =>
    check(
      `table ${table}`,
      false,
      `the table ${table} has an nftables rule that iptables cannot read, so kube-proxy cannot start`,
      `find it with \`nft list table ${family} ${table}\`, and move it to a table of its own`,
    ),
  );
}

/** Unlike `-S`, the save commands create no table. */
async function otherBackEnd(program: string, run: RunProgram, haveProbesPassed: boolean): Promise<Check[]> {
  const [, backEnd] = /\((legacy|nf_tables)\)/.exec((await run(program, ["--version"])).stdout) ?? [];
  if (backEnd === undefined) return [];
  const other = `${program}-${backEnd === "legacy" ? "nft" : "legacy"}`;
  const { stdout } = await run(`${other}-save`, []);
  const blocks = !haveProbesPassed && /^:(FORWARD|INPUT) DROP|^-A (FORWARD|INPUT) -j (DROP|REJECT)\b/m.test(stdout);
  if (!blocks && !/^-A KUBE-SERVICES /m.test(stdout)) return [];
  const effect = blocks ? "drop packets" : "redirect Services";
  const problem = `${program} uses the ${backEnd} back end, but ${other} has rules too, which ${effect}`;
  const remedy = `reboot, so that all programs use one back end; if \`${other}-save\` still prints rules, run \`update-alternatives --set ${program} /usr/sbin/${other}\` and reboot again`;
  return [check(other, false, problem, remedy)];
}

async function ownNftTables(
  family: "ip" | "ip6",
  hook: "forward" | "input",
  podRange: string,
  run: RunProgram,
): Promise<Check[]> {
  return (await denyingNftTables(run, family, hook))
    .filter((table) => !admitsPods(table, podRange))
    .map(({ name, chainPath }) => {
      const fields = hook === "forward" ? ["saddr", "daddr"] : ["saddr"];
      const commands = fields.map((field) => `nft insert rule ${chainPath} ${family} ${field} ${podRange} accept`);
      const victim = hook === "forward" ? "the pods' traffic" : "the pods' requests to DNS and the API";
      const remedy = `${commands.join(" && ")}, and save the rules`;
      return check(`nftables ${hook}`, false, `nftables table ${name} drops ${victim}`, remedy);
    });
}

// Our kube-proxy beside Kubernetes' in iptables mode. SERVICES (default 5000) sets the size; each has five endpoints.
import { spawnSync } from "node:child_process";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { hasCommand } from "@triarch/machine";
import { systemPlatform as platform } from "@triarch/platform";
import { condaPrograms } from "@triarch/test-support";
import { median, short, table } from "../figures.ts";
import type { Round } from "./measure.ts";

const titles: Readonly<Record<keyof Round, string>> = {
  startMs: "process start to first connection, ms",
  fullSyncMs: "full sync by its own metric, ms",
  changeMs: "endpoint write to first connection, ms",
  residentMiB: "resident memory, MiB",
};

/** Needs root. The measurement runs in its own network namespace. */
export async function benchProxy(options: { readonly rounds: number; readonly json: boolean }): Promise<string> {
  const bin = (await hasCommand("kube-proxy", { platform })) ? "" : await condaPrograms("kubernetes-node=1.34");
  const services = process.env["SERVICES"] ?? "5000";
  const script = fileURLToPath(new URL("measure.ts", import.meta.url));
  const args = [script, services, String(options.rounds), ...(bin === undefined ? [] : [join(bin, "kube-proxy")])];
  const { status, stdout } = spawnSync("unshare", ["-npf", "--kill-child", "--mount-proc", process.execPath, ...args], {
    stdio: ["ignore", "pipe", "inherit"],
    encoding: "utf8",
  });
  if (status !== 0) throw new Error("the proxy benchmark failed; it needs root, ip and iptables");
  if (options.json) return stdout;
  const results = JSON.parse(stdout) as Record<string, Round[]>;
  const rows = (Object.keys(titles) as (keyof Round)[]).map((key) => [
    titles[key],
    ...Object.values(results).map((rounds) => short(median(rounds.map((round) => round[key])))),
  ]);
  return table([`${services} Services, ${Number(services) * 5} endpoints`, ...Object.keys(results)], rows);
}

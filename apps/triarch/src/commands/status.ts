import { setTimeout as delay } from "node:timers/promises";
import colours from "picocolors";
import { requireDataDirectory } from "../data-dir/data-directory.ts";
import { renderTable } from "../output/table.ts";
import { collectStatus, type ClusterStatus } from "../status/collect.ts";
import { snapshotLine } from "../status/snapshots.ts";

export interface StatusOptions {
  readonly dataDir: string;
  readonly output?: "json";
  readonly watch?: boolean;
}

/** Refresh interval of `--watch`. */
const watchIntervalMs = 1_000;

export async function statusCommand(options: StatusOptions, signal: AbortSignal): Promise<number> {
  for (;;) {
    const { kind, spec, paths } = await requireDataDirectory(options.dataDir, ["local", "server", "agent"]);
    const status = await collectStatus(spec, paths);
    const text = options.output === "json" ? JSON.stringify(status, undefined, 2) : renderStatus(status);
    if (options.watch === true && process.stdout.isTTY) process.stdout.write("\u001b[H\u001b[2J");
    console.log(text);
    const isUp =
      kind === "agent"
        ? status.processes.length > 0 && status.nodes[0]?.ready
        : status.members.some(({ role }) => role === "leader");
    if (options.watch !== true || signal.aborted) return isUp ? 0 : 1;
    await delay(watchIntervalMs, undefined, { signal }).catch(() => undefined);
    if (signal.aborted) return 0;
  }
}

export function renderStatus(status: ClusterStatus): string {
  const role = (text: string): string =>
    text === "leader" ? colours.green(text) : text === "unreachable" ? colours.red(text) : text;
  const members = renderTable(
    ["MEMBER", "ROLE", "TERM", "REVISION", "APPLIED", "LAG", "PID", "API", "ETCD"],
    status.members.map((one) => [
      one.name,
      role(one.role),
      ...[one.term, one.revision, one.appliedIndex, one.lag].map((value) =>
        one.role === "unreachable" ? "-" : String(value),
      ),
      one.pid === null ? "-" : String(one.pid),
      one.apiUrl,
      one.etcdUrl,
    ]),
  );
  const components = renderTable(
    ["COMPONENT", "LEADER", "RENEWED"],
    status.components.map((one) => [
      one.name,
      one.holder === "" ? "-" : one.holder,
      one.renewedAt === "" ? "-" : one.renewedAt,
    ]),
  );
  const nodes = renderTable(
    ["NODE", "STATUS", "ADDRESS", "POD CIDR", "RUNTIME"],
    status.nodes.map((one) => [
      one.name,
      one.ready ? colours.green("Ready") : colours.red("NotReady"),
      one.internalIp,
      one.podCidr,
      one.runtime,
    ]),
  );
  const parts = [`cluster ${status.clusterId}, runtime ${status.runtime}`];
  if (status.members.length > 0) parts.push(members);
  if (status.components.length > 0) parts.push(components);
  if (status.nodes.length > 0) parts.push(nodes);
  const snapshots = status.snapshots === undefined ? undefined : snapshotLine(status.snapshots, Date.now());
  if (snapshots !== undefined) parts.push(`snapshots: ${snapshots}`);
  if (status.problems.length > 0)
    parts.push(status.problems.map((line) => `${colours.yellow("!")} ${line}`).join("\n"));
  return parts.join("\n\n");
}

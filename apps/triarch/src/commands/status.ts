import colours from "picocolors";
import { openCluster, readingFrom, type ClusterTarget } from "@triarch/cluster-api";
import {
  describeRoundTrips,
  describeVolumes,
  readForecastSummary,
  recipientsLine,
  snapshotLine,
  statusReader,
  type ClusterStatus,
} from "@triarch/admin";
import { printable, printableJson, renderTable, type Cell } from "@triarch/reporting";
import type { Platform } from "@triarch/platform";

export interface StatusOptions extends ClusterTarget {
  readonly output?: "json";
  readonly watch?: boolean;
  readonly check?: boolean;
}

/** Refresh interval of `--watch`. */
const watchIntervalMs = 1_000;
/** A forecast reads every pod. */
const refreshesPerForecast = 60;

/** 2 is for invalid usage. */
const exitCodes = { healthy: 0, notServing: 1, problems: 3, incomplete: 4 };

function exitCodeOf(
  status: Pick<ClusterStatus, "available" | "problems" | "unknown">,
  { check }: Pick<StatusOptions, "check">,
): number {
  if (!status.available) return exitCodes.notServing;
  if (check !== true) return exitCodes.healthy;
  if (status.problems.length > 0) return exitCodes.problems;
  return status.unknown === undefined ? exitCodes.healthy : exitCodes.incomplete;
}

export async function statusCommand(platform: Platform, options: StatusOptions, signal: AbortSignal): Promise<number> {
  const readStatus = statusReader(options, { platform });
  let forecast: string | undefined;
  for (let refreshes = 0; ; refreshes++) {
    const status = await readStatus();
    // An agent or a viewer may not read pods, and a server that is down would make the forecast wait for it too.
    const canForecast =
      status.clusterId !== "" &&
      status.members.length > 0 &&
      status.nodes.length > 0 &&
      status.members.every(({ role }) => role !== "unreachable");
    const leader = status.members.find(({ role }) => role === "leader");
    if (!canForecast || options.output === "json") forecast = undefined;
    else if (refreshes % refreshesPerForecast === 0)
      forecast = await openCluster(options, { platform })
        .then((cluster) => readForecastSummary(readingFrom(cluster, leader?.apiUrl)))
        .catch(() => "not made");
    const text = options.output === "json" ? printableJson(status) : renderStatus(platform, status, forecast);
    if (options.watch === true && platform.process.stdout.isTTY) platform.process.stdout.write("\u001b[H\u001b[2J");
    platform.console.log(text);
    if (options.watch !== true || signal.aborted) return exitCodeOf(status, options);
    await platform.timers.sleep(watchIntervalMs, { signal }).catch(() => undefined);
    if (signal.aborted) return 0;
  }
}

function renderStatus(platform: Platform, status: ClusterStatus, forecast: string | undefined): string {
  const role = (text: string): Cell => {
    if (text === "leader") return { text, colour: colours.green };
    return text === "unreachable" ? { text, colour: colours.red } : text;
  };
  const members = renderTable(
    ["MEMBER", "ROLE", "TERM", "REVISION", "APPLIED", "LAG", "PID", "API", "ETCD"],
    status.members.map((row) => [
      row.name,
      role(row.role),
      ...[row.term, row.revision, row.appliedIndex, row.lag].map((value) => (row.id === "" ? "-" : String(value))),
      row.pid === null ? "-" : String(row.pid),
      row.apiUrl,
      row.etcdUrl || "-",
    ]),
  );
  const components = renderTable(
    ["COMPONENT", "LEADER", "RENEWED"],
    status.components.map((row) => [
      row.name,
      row.holder === "" ? "-" : row.holder,
      row.renewedAt === "" ? "-" : row.renewedAt,
    ]),
  );
  const nodes = renderTable(
    ["NODE", "STATUS", "ADDRESS", "POD CIDR", "RUNTIME"],
    status.nodes.map((row) => [
      row.name,
      row.ready ? { text: "Ready", colour: colours.green } : { text: "NotReady", colour: colours.red },
      row.internalIp,
      row.podCidr,
      row.runtime,
    ]),
  );
  const parts = [
    status.clusterId === ""
      ? "as far as the API shows this user"
      : printable(`cluster ${status.clusterId}, runtime ${status.runtime}`),
  ];
  if (status.members.length > 0) parts.push(members);
  if (status.failuresTolerated !== null)
    parts.push(`tolerates ${status.failuresTolerated} more server failure${status.failuresTolerated === 1 ? "" : "s"}`);
  if (status.roundTrips.length > 0) parts.push(printable(`round trips: ${describeRoundTrips(status.roundTrips)}`));
  if (forecast !== undefined) parts.push(printable(`forecast: ${forecast}; see \`triarch forecast\``));
  if (status.virtualIp !== undefined) {
    const { address, holders } = status.virtualIp;
    parts.push(printable(`virtual IP ${address}: held by ${holders.join(", ") || "no server"}`));
  }
  const standbys = status.hosts.filter(({ standby }) => standby).map(({ name, state }) => `${name} (${state})`);
  if (standbys.length > 0) parts.push(printable(`standbys: ${standbys.join(", ")}`));
  if (status.components.length > 0) parts.push(components);
  if (status.nodes.length > 0) parts.push(nodes);
  const snapshots = status.snapshots === undefined ? undefined : snapshotLine(status.snapshots, platform.clock.nowMs());
  if (snapshots !== undefined) parts.push(`snapshots: ${printable(snapshots)}`);
  const volumes = describeVolumes(status, platform.clock.nowMs());
  if (volumes.length > 0) parts.push(`volumes: ${volumes.map(printable).join("\n  ")}`);
  const recipients = status.snapshots && recipientsLine(status.snapshots);
  if (recipients !== undefined) parts.push(printable(recipients));
  const risks = (status.snapshots?.risks ?? []).map(({ message, remedy }) => `${message}; ${remedy}`);
  const warnings = [...risks, ...(status.warnings ?? [])];
  if (warnings.length > 0)
    parts.push(warnings.map((line) => `${colours.yellow("warning:")} ${printable(line)}`).join("\n"));
  if (status.unknown !== undefined) parts.push(`${colours.yellow("unknown:")} ${status.unknown.join("; ")}`);
  if (status.problems.length > 0) parts.push(renderProblems(status));
  return parts.join("\n\n");
}

/** Consecutive problems with the same section of the manual name it once. */
function renderProblems({ problems, problemDetails }: ClusterStatus): string {
  const lines: string[] = [];
  for (const [i, problem] of problems.entries()) {
    lines.push(`${colours.yellow("!")} ${printable(problem)}`);
    const section = problemDetails[i]?.runbook;
    if (section !== problemDetails[i + 1]?.runbook) lines.push(`  see ${section}`);
  }
  return lines.join("\n");
}

// `triarch upgrade` and `triarch host`.
import { openCluster, type ClusterTarget } from "@triarch/cluster-api";
import {
  beginMaintenance,
  cancelUpgrade,
  checkRollback,
  confirmOff,
  endMaintenance,
  upgradeCluster,
  type UpgradeOptions,
  type UpgradeOutcome,
} from "@triarch/admin";
import { assertNever } from "@triarch/base";
import { printableJson, printableLines, usageError } from "@triarch/reporting";
import type { Platform } from "@triarch/platform";
import { terminalProgress } from "../output/progress.ts";
import { describeRollbackCheck } from "../output/rollback-check.ts";

interface UpgradeFlags extends Omit<UpgradeOptions, "timeoutMs"> {
  readonly timeout: number;
  readonly cancel?: boolean;
  readonly checkRollback?: boolean;
  readonly output?: "json";
}

export async function upgradeCommand(platform: Platform, flags: UpgradeFlags, signal: AbortSignal): Promise<number> {
  const print = (value: object, text: string): void =>
    platform.console.log(flags.output === "json" ? printableJson(value) : printableLines(text));
  if (flags.checkRollback === true) {
    const check = await checkRollback(flags, { signal, platform });
    print(check, describeRollbackCheck(check));
    return check.obstacles.length === 0 ? 0 : 1;
  }
  if (flags.cancel === true) {
    const cancelled = await cancelUpgrade(flags, { signal, platform });
    print({ cancelled }, cancelled ? "Cancelled. A host that is restarting finishes." : "No upgrade is in progress.");
    return 0;
  }
  const outcome = await upgradeCluster({ ...flags, timeoutMs: flags.timeout }, terminalProgress(platform), {
    signal,
    platform,
  });
  const snapshot = outcome.snapshot === undefined ? "" : ` The snapshot is ${outcome.snapshot}`;
  print(outcome, describeUpgrade(outcome) + snapshot);
  return 0;
}

function describeUpgrade({ state, version, hosts, skipped }: UpgradeOutcome): string {
  switch (state) {
    case "UpToDate":
      return `Every ${skipped.length > 0 ? "other " : ""}host runs ${version}, the newest version installed on a server.`;
    case "Planned":
      return `Would restart on ${version}, in this order: ${hosts.join(", ")}.`;
    case "Progressing":
      return `The servers are upgrading to ${version}; \`kubectl get hosts\` shows the progress.`;
    case "Complete":
      return `Upgraded ${hosts.join(", ") || "no host"} to ${version}.`;
    default:
      return assertNever(state);
  }
}

export async function maintenanceCommand(
  platform: Platform,
  name: string,
  state: "on" | "off",
  flags: ClusterTarget & {
    readonly timeout: number;
    readonly acceptDowntime?: boolean;
    readonly moveVolumes?: boolean;
  },
  signal: AbortSignal,
): Promise<number> {
  if (state === "off" && (flags.acceptDowntime ?? flags.moveVolumes) === true)
    throw usageError("--accept-downtime and --move-volumes apply only to `on`");
  const change = state === "on" ? beginMaintenance : endMaintenance;
  await change(await openCluster(flags, { platform }), name, {
    timeoutMs: flags.timeout,
    acceptsDowntime: flags.acceptDowntime,
    movesAllVolumes: flags.moveVolumes,
    progress: terminalProgress(platform),
    signal,
  });
  platform.console.log(
    state === "on" ? `${name} is in maintenance and may be turned off.` : `${name} is not in maintenance.`,
  );
  return 0;
}

export async function confirmOffCommand(platform: Platform, name: string, flags: ClusterTarget): Promise<number> {
  const pods = await confirmOff(await openCluster(flags, { platform }), name);
  const released =
    pods === undefined || pods.length === 0 ? "The pods that waited for it" : `Successors of ${pods.join(", ")}`;
  platform.console.log(
    printableLines(
      pods === undefined
        ? `No pod waits for a machine named ${name}.`
        : `${name} counts as off. ${released} may start.`,
    ),
  );
  return 0;
}

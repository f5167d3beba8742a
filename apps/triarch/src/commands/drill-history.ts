// `triarch drill history`, `schedule` and `unschedule`.
import { type ClusterTarget, type DrillObject, type DrillRecord, openCluster } from "@triarch/cluster-api";
import { readDrills, scheduleDrill, unscheduleDrill, type ScheduleRequest } from "@triarch/drill";
import { printableJson, renderTable } from "@triarch/reporting";
import type { Platform } from "@triarch/platform";

export async function drillScheduleCommand(
  platform: Platform,
  name: string,
  options: ScheduleRequest,
): Promise<number> {
  const nextMs = await scheduleDrill(name, options);
  platform.console.log(`${name} is scheduled; its next window opens at ${new Date(nextMs).toISOString()}`);
  return 0;
}

export async function drillUnscheduleCommand(
  platform: Platform,
  name: string,
  options: ClusterTarget,
): Promise<number> {
  await unscheduleDrill(name, options);
  platform.console.log(`${name} is not scheduled`);
  return 0;
}

export async function drillHistoryCommand(
  platform: Platform,
  name: string | undefined,
  options: ClusterTarget & { readonly output?: "json" },
): Promise<number> {
  const all = await readDrills(await openCluster(options, { platform }));
  const drills = all.filter(({ metadata }) => name === undefined || metadata.name === name);
  if (options.output === "json") {
    const plain = drills.map(({ metadata, spec, status }) => ({
      name: metadata.name,
      ...spec,
      history: [],
      ...status,
    }));
    platform.console.log(printableJson(plain));
  } else if (drills.length === 0) {
    platform.console.log(
      `${name ?? "No drill"} has ${name === undefined ? "" : "not "}run; start one with \`triarch drill run\``,
    );
  } else {
    platform.console.log(name === undefined ? overview(drills) : runs(drills[0]?.status?.history ?? []));
  }
  return 0;
}

function overview(drills: readonly DrillObject[]): string {
  const rows = drills.map(({ metadata, spec, status }) => {
    const last = status?.history?.[0];
    const schedule = [spec?.schedule ?? "", status?.nextWindow ?? ""];
    return [
      metadata.name,
      last?.result ?? "",
      last?.startedAt ?? "",
      ...schedule,
      status?.message ?? last?.message ?? "",
    ];
  });
  return renderTable(["DRILL", "RESULT", "STARTED", "SCHEDULE", "NEXT WINDOW", "MESSAGE"], rows);
}

function runs(history: readonly DrillRecord[]): string {
  const ms = (value: number | undefined): string => (value === undefined ? "" : `${value} ms`);
  const rows = history.map(({ startedAt, result, figures, message }) => [
    startedAt,
    result,
    ...[figures["longestGapMs"], figures["timeToLeaderMs"], figures["catchUpMs"]].map(ms),
    message,
  ]);
  return renderTable(["STARTED", "RESULT", "WRITE GAP", "NEW LEADER", "RECOVERY", "MESSAGE"], rows);
}

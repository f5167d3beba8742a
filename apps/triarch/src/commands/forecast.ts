// `triarch forecast`.
import colours from "picocolors";
import type { ClusterTarget } from "@triarch/cluster-api";
import { openReadable, readForecast } from "@triarch/admin";
import {
  claimText,
  driversText,
  filesText,
  isLasting,
  lossTitle,
  outcomeText,
  summaryLine,
  watchdogText,
  type ClaimForecast,
  type Forecast,
  type LossForecast,
} from "@triarch/forecast";
import { printable, printableJson, renderTable } from "@triarch/reporting";
import type { Platform } from "@triarch/platform";

interface ForecastOptions extends ClusterTarget {
  readonly output?: "json";
  readonly namespace?: string;
}

/** @returns 1 if the loss of one machine would leave a workload down without a bound, or one is waiting for its machine now */
export async function forecastCommand(
  platform: Platform,
  options: ForecastOptions,
  signal: AbortSignal,
): Promise<number> {
  const forecast = await readForecast(await openReadable(options, { platform }), {
    namespace: options.namespace,
    signal,
  });
  platform.console.log(options.output === "json" ? printableJson(forecast) : render(forecast));
  const isWaiting = forecast.down?.some(({ machines }) => machines.length > 0) === true;
  return isWaiting || forecast.losses.some(({ kind, workloads }) => kind === "machine" && workloads.some(isLasting))
    ? 1
    : 0;
}

function render(forecast: Forecast): string {
  const causes = forecast.losses.flatMap(({ workloads }) => workloads).flatMap((workload) => workload.causes);
  const remedies = new Map(causes.map(({ code, remedy }) => [code, remedy]));
  const parts = forecast.losses.map(renderLoss);
  if (forecast.down !== undefined) {
    const rows = forecast.down.map(({ namespace, kind, name, machines }) => [
      namespace,
      `${kind}/${name}`,
      machines.length === 0 ? "it fits on no node" : `it waits for ${machines.join(", ")}, which has its data`,
    ]);
    parts.unshift(`${colours.bold("Down now")}\n${renderTable(["NAMESPACE", "WORKLOAD", "CAUSE"], rows)}`);
  }
  if (forecast.claims.length > 0)
    parts.push([colours.bold("Loss of all machines"), ...renderClaims(forecast.claims)].join("\n"));
  if (remedies.size > 0) parts.push(renderTable(["CAUSE", "REMEDY"], [...remedies]));
  for (const note of [driversText(forecast), watchdogText(forecast)])
    if (note !== undefined) parts.push(printable(note));
  if (forecast.unknown !== undefined) parts.push(`Unknown to this user: ${forecast.unknown.join("; ")}.`);
  return [...parts, `Summary: ${summaryLine(forecast)}.`].join("\n\n");
}

function renderLoss(loss: LossForecast): string {
  const { workloads, claims, keepsQuorum } = loss;
  const notes = [
    ...(keepsQuorum ? [] : ["the API is down"]),
    ...(workloads.length > 0 ? [] : ["no workload loses a pod"]),
  ];
  const lines = [
    colours.bold(printable(`Loss of ${lossTitle(loss)}`)) + (notes.length > 0 ? `: ${notes.join(", and ")}` : ""),
  ];
  const rows = workloads.flatMap((workload) => {
    const [first = "-", ...rest] = workload.causes.map(({ code, message }) => `${message} (${code})`);
    const lesser = workload.outcome === "serves" ? colours.green : colours.yellow;
    const outcome = { text: outcomeText(workload), colour: isLasting(workload) ? colours.red : lesser };
    return [
      [workload.namespace, `${workload.kind}/${workload.name}`, outcome, first],
      ...rest.map((text) => ["", "", "", text]),
    ];
  });
  if (rows.length > 0) lines.push(renderTable(["NAMESPACE", "WORKLOAD", "OUTCOME", "CAUSE"], rows));
  return [...lines, ...renderClaims(claims)].join("\n");
}

function renderClaims(claims: readonly ClaimForecast[]): readonly string[] {
  const { only = [], saved = [] } = Object.groupBy(claims, ({ standby, savedCopy, lacksKey }) =>
    (standby ?? savedCopy) === undefined && !lacksKey ? "only" : "saved",
  );
  const rows = saved.map((claim) => [claimText(claim), filesText(claim)]);
  return [
    ...(rows.length > 0 ? [renderTable(["CLAIM", "FILES"], rows)] : []),
    ...(only.length > 0 ? [printable(`Claims whose only copy is there: ${only.map(claimText).join(", ")}`)] : []),
  ];
}

// The forecast as a table of workloads against machines.
import { hash } from "node:crypto";
import type { ClaimLossRow, ForecastCell, ForecastMatrix, NodeRow, PodRow, Selection } from "@triarch/console-model";
import {
  claimText,
  driversText,
  filesText,
  idText,
  isLasting,
  lossTitle,
  outcomeText,
  summaryLine,
  watchdogText,
  type ClaimForecast,
  type WorkloadForecast,
} from "@triarch/forecast";
import type { DatedForecast } from "../cluster/forecast-cache.ts";
import { byName, matchesSearch, pageOf } from "./paging.ts";

/** A search finds the others. */
const claimRowsMax = 200;

export function forecastMatrixOf({ forecast, atMs, isOutdated }: DatedForecast, selection: Selection): ForecastMatrix {
  const page = pageOf(forecast.workloads, selection, { text: idText, order: byName });
  const entries = forecast.losses.flatMap((loss) =>
    loss.workloads.map((workload) => ({ title: lossTitle(loss), workload })),
  );
  const byWorkload = Map.groupBy(entries, ({ workload }) => idText(workload));
  const rows = page.rows.map((id) => {
    const own = byWorkload.get(idText(id)) ?? [];
    return { ...id, cells: Object.fromEntries(own.map(({ title, workload }) => [title, cellOf(workload)])) };
  });
  const machines = forecast.losses.filter(({ kind }) => kind === "machine");
  const claims = [
    ...machines.flatMap((loss) => loss.claims.map((claim) => claimRowOf(lossTitle(loss), claim))),
    ...forecast.claims.map((claim) => claimRowOf("all machines", claim)),
  ].filter(({ claim }) => matchesSearch(claim, selection));
  return {
    atMs,
    isOutdated,
    summary: summaryLine(forecast),
    assumption: [driversText(forecast), watchdogText(forecast)].filter(Boolean).join(" "),
    losses: forecast.losses.map((loss) => ({ title: lossTitle(loss) })),
    claims: claims.slice(0, claimRowsMax),
    claimsOmitted: Math.max(0, claims.length - claimRowsMax),
    workloads: { ...page, rows },
  };
}

/** It changes when a node is cordoned or lost, and when a pod moves or changes its readiness. */
export function placementDigest(nodes: readonly NodeRow[], pods: readonly PodRow[]): string {
  const lines = [
    ...nodes.map(({ name, isReady, isCordoned }) => `${name} ${isReady} ${isCordoned}`),
    ...pods.map(({ namespace, name, node, tone }) => `${namespace}/${name} ${node} ${tone}`),
  ];
  return hash("sha256", lines.sort().join("\n"));
}

function cellOf(workload: WorkloadForecast): ForecastCell {
  const lesser = workload.outcome === "serves" ? "good" : "warning";
  return { text: outcomeText(workload), tone: isLasting(workload) ? "bad" : lesser, causes: workload.causes };
}

function claimRowOf(loss: string, claim: ClaimForecast): ClaimLossRow {
  const lesser = claim.standby !== undefined || claim.savedCopy?.isPoint === true ? "good" : "warning";
  return {
    loss,
    claim: claimText(claim),
    files: filesText(claim),
    tone: (claim.standby ?? claim.savedCopy) === undefined ? "bad" : lesser,
  };
}

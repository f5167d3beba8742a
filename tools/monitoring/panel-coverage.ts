// Evaluates the queries of dashboard panels as Grafana would, and counts the panels that show something.
import type { Dashboard, Variable } from "./kube-prometheus.ts";

/** The samples of an instant query. */
export type Query = (expression: string) => Promise<readonly Sample[]>;

export interface Sample {
  readonly metric: Readonly<Record<string, string>>;
  readonly value: readonly [time: number, value: string];
}

export interface PanelResult {
  readonly dashboard: string;
  readonly title: string;
  readonly queries: number;
  /** The queries that return a number. NaN, such as a quantile of no events, draws nothing. */
  readonly queriesWithData: number;
}

type Values = ReadonlyMap<string, string>;

const builtIns = { __rate_interval: "5m", __interval: "5m", __range: "5m" };

/**
 * Panels that query Go's runtime are left out.
 * @param preferred values to select where a variable offers them; otherwise "All" or its first value is selected
 */
export async function evaluatePanels(
  dashboards: readonly Dashboard[],
  query: Query,
  preferred: Values,
): Promise<readonly PanelResult[]> {
  const results: PanelResult[] = [];
  for (const { name, variables, panels } of dashboards) {
    const values = new Map<string, string>(Object.entries(builtIns));
    for (const variable of variables) {
      values.set(variable.name, select(variable, await optionsOf(variable, values, query), preferred));
    }
    for (const { title, queries } of panels) {
      if (queries.some((expression) => /\bgo_[a-z]/.test(expression))) continue;
      const samples = await Promise.all(queries.map((expression) => query(substitute(expression, values))));
      const withData = samples.filter((series) => series.some(({ value }) => value[1] !== "NaN"));
      results.push({ dashboard: name, title, queries: queries.length, queriesWithData: withData.length });
    }
  }
  return results;
}

/** The share of panels in which at least one query has data. */
export function shareWithData(results: readonly PanelResult[]): number {
  return results.filter(({ queriesWithData }) => queriesWithData > 0).length / results.length;
}

export function coverageReport(results: readonly PanelResult[]): string {
  const empty = results.filter(({ queriesWithData }) => queriesWithData === 0);
  const partial = results.filter(({ queries, queriesWithData }) => queriesWithData > 0 && queriesWithData < queries);
  const percent = (100 * shareWithData(results)).toFixed(1);
  return [
    ...empty.map(({ dashboard, title }) => `empty    ${dashboard}: ${title}`),
    ...partial.map((panel) => `${panel.queriesWithData} of ${panel.queries}   ${panel.dashboard}: ${panel.title}`),
    `${results.length - empty.length} of ${results.length} panels have data (${percent} %); in ${partial.length} of them, only some queries do`,
  ].join("\n");
}

function substitute(expression: string, values: Values): string {
  return expression.replaceAll(/\$(?:\{(\w+)(?::\w+)?\}|(\w+))/g, (whole, braced?: string, bare?: string) => {
    return values.get(braced ?? bare ?? "") ?? whole;
  });
}

async function optionsOf(variable: Variable, values: Values, query: Query): Promise<readonly string[]> {
  const definition = typeof variable.query === "object" ? variable.query.query : variable.query;
  const [, selector, label = ""] = /^label_values\((.+),\s*(\w+)\)$/s.exec(definition?.trim() ?? "") ?? [];
  if (selector === undefined) return [];
  const samples = await query(substitute(selector, values));
  return [...new Set(samples.flatMap(({ metric }) => metric[label] ?? []))].sort();
}

function select({ name, includeAll, allValue }: Variable, options: readonly string[], preferred: Values): string {
  const wanted = preferred.get(name);
  if (wanted !== undefined && options.includes(wanted)) return wanted;
  return includeAll === true ? (allValue ?? `(${options.join("|")})`) : (options[0] ?? "");
}

// Reads the recording rules and the dashboards from a checkout of prometheus-operator/kube-prometheus.
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { parse } from "yaml";

interface RuleGroup {
  readonly name: string;
  readonly rules: readonly { readonly record?: string }[];
}

export interface Variable {
  readonly name: string;
  readonly query?: string | { readonly query?: string };
  readonly includeAll?: boolean;
  readonly allValue?: string;
}

export interface Panel {
  readonly title: string;
  readonly queries: readonly string[];
}

export interface Dashboard {
  readonly name: string;
  readonly variables: readonly Variable[];
  readonly panels: readonly Panel[];
}

interface GrafanaPanel {
  readonly title?: string;
  readonly panels?: readonly GrafanaPanel[];
  readonly targets?: readonly { readonly expr?: string }[];
}

interface GrafanaDashboard extends GrafanaPanel {
  readonly tags?: readonly string[];
  readonly templating: { readonly list: readonly Variable[] };
}

/** The rules without their groups' own intervals, so that a short run evaluates them often enough. */
export function recordingRules(checkout: string): { readonly groups: readonly RuleGroup[] } {
  const files = readdirSync(join(checkout, "manifests")).filter((name) => name.endsWith("-prometheusRule.yaml"));
  const groups = files
    .flatMap((file) => (readManifest(checkout, file) as { spec: { groups: readonly RuleGroup[] } }).spec.groups)
    .map(({ name, rules }) => ({ name, rules: rules.filter(({ record }) => record !== undefined) }));
  return { groups: groups.filter(({ rules }) => rules.length > 0) };
}

/** The dashboards about Kubernetes on Linux. The others are about Windows, node_exporter, Prometheus or Grafana. */
export function kubernetesDashboards(checkout: string): readonly Dashboard[] {
  const { items } = readManifest(checkout, "grafana-dashboardDefinitions.yaml") as {
    items: readonly { data: Readonly<Record<string, string>> }[];
  };
  return items
    .flatMap(({ data }) => Object.entries(data))
    .flatMap(([file, json]) => {
      const dashboard = JSON.parse(json) as GrafanaDashboard;
      if (dashboard.tags?.includes("kubernetes-mixin") !== true || file.includes("windows")) return [];
      return [{ name: file.replace(/\.json$/, ""), variables: dashboard.templating.list, panels: panelsOf(dashboard) }];
    });
}

function panelsOf({ title = "", panels = [], targets = [] }: GrafanaPanel): readonly Panel[] {
  const queries = targets.flatMap(({ expr }) => expr ?? []);
  return [...(queries.length === 0 ? [] : [{ title, queries }]), ...panels.flatMap(panelsOf)];
}

function readManifest(checkout: string, file: string): unknown {
  return parse(readFileSync(join(checkout, "manifests", file), "utf8"));
}

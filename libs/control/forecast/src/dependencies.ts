// What a workload may need beside its own pods, as far as its objects show it: the API, and other workloads' Services.
import type { Container, Pod, Service } from "@triarch/apimachinery";
import { cause, type Cause } from "./causes.ts";
import { keyOf, namespaceOf, type ClusterState } from "./cluster-state.ts";
import type { Workload } from "./outcome.ts";
import { isLasting, type WorkloadForecast } from "./report.ts";

export class Dependencies {
  readonly #apiClients: readonly Workload[];
  /** By the key of a Service. */
  readonly #callers: ReadonlyMap<string, readonly { readonly caller: Workload }[]>;

  constructor({ boundAccounts, configTexts }: ClusterState, workloads: readonly Workload[]) {
    const accounts = new Set(boundAccounts);
    this.#apiClients = workloads.filter(({ pods: [pod = {}] }) =>
      accounts.has(`${namespaceOf(pod)}/${pod.spec?.serviceAccountName}`),
    );
    const calls = workloads.flatMap((caller) =>
      namedServices(caller.pods[0] ?? {}, configTexts).map((key) => ({ key, caller })),
    );
    this.#callers = Map.groupBy(calls, ({ key }) => key);
  }

  /** Adds the workloads that suffer with these, and withdraws their bounds. */
  spread(
    direct: ReadonlyMap<Workload, WorkloadForecast>,
    { keepsQuorum }: { readonly keepsQuorum: boolean },
  ): readonly WorkloadForecast[] {
    const results = new Map(direct);
    // A Set also visits what is added during the iteration, each workload once.
    const troubled = new Set(direct.keys().filter((workload) => direct.get(workload)?.outcome !== "serves"));
    const doubt = (workload: Workload, added: Cause): void => {
      const before = results.get(workload);
      if (before !== undefined && (isLasting(before) || before.causes.some(({ code }) => code === added.code))) return;
      results.set(workload, { ...workload.id, outcome: "unknown", causes: [added, ...(before?.causes ?? [])] });
      troubled.add(workload);
    };
    if (!keepsQuorum) for (const client of this.#apiClients) doubt(client, cause("needsApi"));
    for (const workload of troubled)
      for (const { service } of workload.services)
        for (const caller of this.#callersOf(service))
          if (caller !== workload) doubt(caller, cause("dependency", keyOf(service)));
    return [...results.values()];
  }

  #callersOf(service: Service): readonly Workload[] {
    return (this.#callers.get(keyOf(service)) ?? []).map(({ caller }) => caller);
  }
}

/** The keys of the Services that the words of its arguments, variables and ConfigMaps would name: `db`, `db.shop.svc` or `db-0.db`. */
function namedServices(pod: Pod, configTexts: ClusterState["configTexts"]): readonly string[] {
  const texts = containersOf(pod).flatMap(({ command = [], args = [], env = [] }) => [
    ...command.slice(1),
    ...args,
    ...env.map(({ value = "" }) => value),
  ]);
  texts.push(...configMapsOf(pod).map((key) => configTexts.get(key) ?? ""));
  // A word after a single slash is part of a path.
  const words = texts
    .flatMap((text) => text.replaceAll("://", " ").split(/[^\w./-]+/))
    .map((word) => word.split("/")[0] ?? "");
  const keys = words.flatMap((word) => {
    const [first = "", ...rest] = word.split(".");
    const readings = /-\d+$/.test(first) ? [[first, ...rest], rest] : [[first, ...rest]];
    return readings.map(([name = "", namespace = namespaceOf(pod)]) => `${namespace}/${name}`);
  });
  return [...new Set(keys)];
}

/** The NAMESPACE/NAME of each ConfigMap that the pod mounts or takes variables from, but for the CA that every pod has. */
export function configMapsOf(pod: Pod): readonly string[] {
  const mounted = (pod.spec?.volumes ?? []).flatMap(({ configMap, projected }) => [
    configMap,
    ...(projected?.sources ?? []).map((source) => source.configMap),
  ]);
  const read = containersOf(pod).flatMap(({ env = [], envFrom = [] }) => [
    ...env.map(({ valueFrom }) => valueFrom?.configMapKeyRef),
    ...envFrom.map(({ configMapRef }) => configMapRef),
  ]);
  const names = new Set([...mounted, ...read].flatMap((reference) => reference?.name ?? []));
  names.delete("kube-root-ca.crt");
  return [...names].map((name) => `${namespaceOf(pod)}/${name}`);
}

function containersOf({ spec }: Pod): readonly Container[] {
  return [...(spec?.initContainers ?? []), ...(spec?.containers ?? [])];
}

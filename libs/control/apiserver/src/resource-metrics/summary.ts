// Reads CPU and memory usage from a kubelet's /stats/summary.
import { isObject, listAt, numberAt, objectAt, textAt, type JsonObject } from "@triarch/apimachinery";

export interface Usage {
  readonly timeMs: number;
  readonly nanoCores: number;
  readonly workingSetBytes: number;
}

export interface NodeSample {
  readonly node: Usage | undefined;
  /** Container usage by pod uid and container name. */
  readonly pods: ReadonlyMap<string, ReadonlyMap<string, Usage>>;
}

/** A pod with an unmeasured container is left out: autoscalers would read a partial sum as low usage. */
export function readSummary(summary: JsonObject): NodeSample {
  const pods = new Map<string, ReadonlyMap<string, Usage>>();
  for (const pod of listAt(summary, "pods").filter(isObject)) {
    const containers = listAt(pod, "containers").filter(isObject);
    const measured = containers.flatMap((container) => {
      const usage = usageOf(container);
      return usage === undefined ? [] : [[textAt(container, "name"), usage] as const];
    });
    if (measured.length > 0 && measured.length === containers.length)
      pods.set(textAt(objectAt(pod, "podRef"), "uid"), new Map(measured));
  }
  return { node: usageOf(objectAt(summary, "node") ?? {}), pods };
}

function usageOf(stats: JsonObject): Usage | undefined {
  const cpu = objectAt(stats, "cpu");
  const usage = {
    timeMs: Date.parse(textAt(cpu, "time")),
    nanoCores: numberAt(cpu, "usageNanoCores") ?? NaN,
    workingSetBytes: numberAt(objectAt(stats, "memory"), "workingSetBytes") ?? NaN,
  };
  return Object.values(usage).every((value) => value >= 0 && value <= Number.MAX_SAFE_INTEGER) ? usage : undefined;
}

// Makes the forecast for a machine before a drill takes it away, and compares it with what happens to each of its workloads.
import { readForecast } from "@triarch/admin";
import type { Pod } from "@triarch/apimachinery";
import { resourceRefs } from "@triarch/client";
import { HindsightCheck, type ClaimForecast } from "@triarch/forecast";
import type { DrillCheck } from "./report.ts";
import type { Drill } from "./scenario.ts";

const intervalMs = 2_000;
/** A report is stored as an object. Failures come first. */
const checksMax = 50;

export interface ForecastWatch {
  readonly claims: readonly ClaimForecast[];
  /** Observes until `work` has ended and no forecast is open, but not beyond `untilMs`. */
  during(
    work: Promise<void>,
    loss: { readonly atMs: number; readonly untilMs: number },
  ): Promise<readonly DrillCheck[]>;
}

export async function watchForecast(
  { access, client, signal, namespace: own }: Drill,
  machine: string,
): Promise<ForecastWatch> {
  const { losses } = await readForecast(access, { signal });
  const loss = losses.find(({ kind, name }) => kind === "machine" && name === machine);
  if (loss === undefined) throw new Error(`the node ${machine} is gone; no fault was injected`);
  const workloads = loss.workloads.filter(({ namespace, kind }) => namespace !== own || kind !== "Pod");
  const check = new HindsightCheck({ ...loss, workloads });
  const namespaces = [...new Set(workloads.map(({ namespace }) => namespace))];
  const observe = async (elapsedMs: number): Promise<void> => {
    const lists = await Promise.all(
      namespaces.map((namespace) => client.list<Pod>(resourceRefs.pods, { namespace, signal })),
    );
    check.observe(
      lists.flatMap(({ items }) => items),
      elapsedMs,
    );
  };
  return {
    claims: loss.claims,
    async during(work, { atMs, untilMs }) {
      let isWorking = true;
      void Promise.allSettled([work]).then(() => (isWorking = false));
      const isOpen = (): boolean => isWorking || check.comparisons.some(({ result }) => result === "skipped");
      while (isOpen() && Date.now() + intervalMs < untilMs) {
        await access.platform.timers.sleep(intervalMs, { signal });
        // The API may be away for a moment.
        await observe(Date.now() - atMs).catch(() => undefined);
      }
      await work;
      const { failed = [], skipped = [], passed = [] } = Object.groupBy(check.comparisons, ({ result }) => result);
      const shown = [...failed, ...skipped, ...passed].slice(0, checksMax);
      return shown.map(({ workload, ...rest }) => ({ name: `the forecast held for ${workload}`, ...rest }));
    },
  };
}

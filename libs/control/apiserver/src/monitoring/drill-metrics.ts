// The last result of each drill, read from the Drill objects at each scrape.
import { isObject, type JsonObject, listAt, objectAt, textAt } from "@triarch/apimachinery";
import type { ResourceStore } from "@triarch/api-storage";
import type { Platform } from "@triarch/platform";
import { Gauge, type Registry } from "@triarch/telemetry";
import type { CustomResources } from "../resources/custom-resources.ts";

const drillsMax = 200;
/** A cache that has not loaded must not hold up the other metrics. */
const readMsMax = 500;

/** A skipped run has no result, so it leaves the series unchanged. */
export function registerDrillResults(
  platform: Platform,
  registry: Registry,
  store: Pick<ResourceStore, "list">,
  customResources: Pick<CustomResources, "all">,
): void {
  const lastRuns = async (): Promise<readonly (readonly [string, JsonObject])[]> => {
    const all = await customResources.all();
    const resource = all.find((info) => info.group === "triarch.dev" && info.resource === "drills");
    // From the cache, so that a scrape works without a quorum.
    const { items = [] } = resource === undefined ? {} : await store.list(resource, { resourceVersion: "0" });
    return items.slice(0, drillsMax).flatMap((item) => {
      const history = listAt(objectAt(item.object(), "status") ?? {}, "history").filter(isObject);
      const run = history.find((record) => textAt(record, "result") !== "skipped");
      return run === undefined ? [] : [[item.name, run] as const];
    });
  };
  const gauge = (name: string, help: string, valueOf: (run: JsonObject) => number): Gauge =>
    new Gauge({
      name,
      help,
      labelNames: ["drill"],
      registers: [registry],
      async collect() {
        const runs = await Promise.race([
          lastRuns(),
          platform.timers.sleep(readMsMax, { ref: false }).then(() => []),
        ]).catch(() => []);
        this.reset();
        for (const [drill, run] of runs) this.set({ drill }, valueOf(run));
      },
    });
  gauge("triarch_drill_last_passed", "1 if the drill's last run passed, and 0 if it failed", (run) =>
    Number(textAt(run, "result") === "passed"),
  );
  gauge(
    "triarch_drill_last_run_timestamp_seconds",
    "When the drill's last run started",
    (run) => Date.parse(textAt(run, "startedAt")) / 1000,
  );
}

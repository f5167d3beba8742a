// Promise 16, for the databases. It collects what they have done on each machine, and applies the rules to it.
import type { Host } from "../site/host.ts";
import { converge } from "../site/operator.ts";
import type { Site } from "../site/site.ts";
import { demand, expect } from "../violation.ts";
import { claimsOf, storageOf } from "../workload/databases.ts";
import { workloadOf } from "../workload/volume-writers.ts";
import { checkHistory, type Loss } from "./data-rules.ts";

/** For a machine that has returned to report what it has set aside. */
const reportSeconds = 60;
const promotionLimitsMs = { never: undefined, "3m": 180_000 };

export class DataChecker {
  readonly #site: Site;
  /** With those that have left. */
  readonly #hosts = new Set<Host>();
  /** By database. */
  readonly #tracedCounts = new Map<string, number>();

  constructor(site: Site) {
    this.#site = site;
  }

  /** A round that fails in another way may have lost data first, which says more. */
  async during<T>(run: () => Promise<T>): Promise<T> {
    const site = this.#site;
    if (site.databases.size === 0) return run();
    for (const host of site.hosts) this.#hosts.add(host);
    const result = await run().finally(() => this.#checkHistories());
    await site.time.within(reportSeconds, "data", async () => {
      if (this.#missingFiles() !== undefined) await converge(site);
      const missing = this.#missingFiles();
      expect(missing === undefined, missing ?? "");
    });
    return result;
  }

  /** Describes later files that the operator has not yet got from a machine that returned. */
  #missingFiles(): string | undefined {
    const site = this.#site;
    for (const [name, losses] of this.#checkHistories()) {
      for (const { host, laterFiles } of losses) {
        for (const { index, states } of laterFiles) {
          const claim = claimsOf(site, name)[index];
          const fetched = site.model.setAsideFiles.filter((files) => files.claim === claim).map(({ files }) => files);
          if (!states.some((state) => fetched.includes(state)))
            return `${host} has not kept the later files of ${claim} aside: ${states[0]}`;
        }
      }
    }
    return undefined;
  }

  /** @returns the losses of each database. @throws Violation */
  #checkHistories(): ReadonlyMap<string, readonly Loss[]> {
    const site = this.#site;
    for (const host of site.hosts) this.#hosts.add(host);
    const hosts = [...this.#hosts];
    const all = hosts.flatMap((host) => storageOf(host).runs.map((run) => ({ ...run, host: host.name })));
    const troubles = new Map(hosts.map((host) => [host.name, host.troubles]));
    return new Map(
      [...site.databases].map(([name, { promote }]) => {
        const runs = all
          .filter(({ pod }) => workloadOf(pod) === name)
          .sort((left, right) => left.fromMs - right.fromMs);
        const statements = site.model.statements.filter(({ database }) => database === name);
        const promoteWithinMs = promotionLimitsMs[promote];
        const { finding, losses } = checkHistory({ runs, statements, promoteWithinMs, troubles });
        demand(finding === undefined, "data", finding ?? "");
        for (const { host, count } of losses.slice(this.#tracedCounts.get(name)))
          site.say(`a promotion of ${name} has given up ${count} writes of ${host}`);
        this.#tracedCounts.set(name, losses.length);
        return [name, losses];
      }),
    );
  }
}

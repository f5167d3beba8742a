// Promise 12. It collects what has run on each machine during a round, and applies the rules to it.
import type { Step } from "../scenario.ts";
import type { Cloud } from "../site/cloud.ts";
import type { Host } from "../site/host.ts";
import type { Site } from "../site/site.ts";
import { demand } from "../violation.ts";
import { awaitWriters, replaceDeletedPods } from "../workload/volume-writers.ts";
import type { Activity } from "../world.ts";
import { overuse, type Use } from "./exemptions.ts";
import { exclusionLine, guardLogOf, lapsesOfMember, mayIsolateNode } from "./guard-log.ts";
import { ReadinessLog } from "./readiness-log.ts";
import type { HostRecord, RoundRecord } from "./round-record.ts";
import { needlessStop, secondWriter, type Verdict } from "./writer-rules.ts";

const pollSeconds = 1;
const controllerPollSeconds = 3;
const precisions = {
  simulated: { startMsMax: 1_000, sampleMs: 1_000 },
  lab: { startMsMax: 15_000, sampleMs: 5_000 },
};
const leasesMs = { shortest: 20_000, "30s": 40_000 };

export class WriterChecker {
  readonly #site: Site;
  readonly #cloud: Cloud;
  readonly #traced = new Set<string>();

  constructor(site: Site, cloud: Cloud) {
    this.#site = site;
    this.#cloud = cloud;
  }

  async during<T>(steps: readonly Step[], run: () => Promise<T>): Promise<T> {
    const site = this.#site;
    if (!site.hasQueue) return run();
    const logsBefore = await this.#guardLogs();
    const isLab = site.agent.machine.system !== undefined;
    const round = { ...this.#termsOf(steps), ...precisions[isLab ? "lab" : "simulated"] };
    const readiness = new ReadinessLog(site.world.clock);
    // A host that leaves during the round keeps its last activities.
    const activities = new Map<Host, readonly Activity[]>();
    const recordOf = (host: Host): HostRecord =>
      this.#recordOf(host, activities.get(host) ?? [], round.fromMs, readiness);
    const poll = async (): Promise<readonly Use[]> => {
      readiness.sample(this.#cloud.hosts);
      // The machine of a removed server stays on.
      for (const host of [...this.#cloud.hosts, ...site.removed]) {
        const found = await host.machine.activities();
        activities.set(host, found);
        this.#trace(host, found);
      }
      return apply(secondWriter, { ...round, hosts: [...activities.keys()].map(recordOf) });
    };
    // The API may be down.
    const control = (): Promise<void> => replaceDeletedPods(site).catch(() => undefined);
    const result = await this.#repeating(poll, pollSeconds, async () => {
      const outcome = await this.#repeating(control, controllerPollSeconds, run);
      await awaitWriters(site, this.#cloud);
      return outcome;
    });
    const uses = [...(await poll())];

    const logs = await this.#guardLogs();
    const hosts = [...activities.keys()].map((host) => {
      const written = logs.get(host)?.slice(logsBefore.get(host)?.length) ?? "";
      return { ...recordOf(host), isExcluded: exclusionLine.test(written) };
    });
    // The lab's hollow containers end with their kubelet.
    if (!isLab || site.hasContainers) uses.push(...apply(needlessStop, { ...round, hosts }));
    this.#count(uses);
    if (steps.some(mayIsolateNode)) return result;
    for (const [host, log] of logs) {
      const hasLapsed = lapsesOfMember(log) > lapsesOfMember(logsBefore.get(host) ?? "");
      demand(!hasLapsed, "one writer", `${host.name} stopped its pods, although it reached most nodes`);
    }
    return result;
  }

  #termsOf(steps: readonly Step[]): Pick<RoundRecord, "fromMs" | "steps" | "writers" | "orderedStops" | "leaseMs"> {
    const { world, writers, model, nodeFailover } = this.#site;
    const fromMs = world.clock.monotonicMs();
    const change = steps.find(({ parameters }) => String(parameters["to"]).startsWith("node-failover:"))?.parameters;
    const leaseMs = leasesMs[nodeFailover === "30s" && change === undefined ? "30s" : "shortest"];
    return { fromMs, steps, writers, orderedStops: model.orderedStops, leaseMs };
  }

  #count(uses: readonly Use[]): void {
    for (const [key, { length }] of Map.groupBy(uses, ({ name, host }) => `${name} on ${host}`))
      this.#site.say(`exempt: ${key}, ${length} times`);
    const excess = overuse(uses);
    demand(excess === undefined, "one writer", excess ?? "");
  }

  /** Repeats `action` for as long as `run` takes. */
  async #repeating<T>(action: () => Promise<unknown>, pauseSeconds: number, run: () => Promise<T>): Promise<T> {
    let isOver = false;
    const repeat = async (): Promise<void> => {
      while (!isOver) await action().then(() => this.#site.time.sleep(pauseSeconds));
    };
    const [, result] = await Promise.all([repeat(), run().finally(() => (isOver = true))]);
    return result;
  }

  #recordOf(host: Host, activities: readonly Activity[], roundFromMs: number, readiness: ReadinessLog): HostRecord {
    const site = this.#site;
    return {
      name: host.name,
      isServer: host.role === "server",
      isNode: host.role === "agent" || site.topology.workers,
      isPooled: !site.hosts.has(host),
      isExcluded: false,
      hasLeft: !this.#cloud.hosts.includes(host),
      troubles: [...host.troubles.filter(({ untilMs }) => untilMs >= roundFromMs), ...readiness.gapsOf(host)],
      activities,
      joinedAtMs: readiness.joinedAtMs(host),
      grants: host.grants,
    };
  }

  #trace({ name }: Host, activities: readonly Activity[]): void {
    const keyOf = ({ pod, fromMs, state }: Activity): string => `${name} ${pod} ${fromMs} ${state}`;
    const changed = activities.filter((activity) => !this.#traced.has(keyOf(activity)));
    for (const activity of changed) this.#traced.add(keyOf(activity));
    for (const [state, group] of Map.groupBy(changed, (activity) => activity.state))
      this.#site.say(`${state} on ${name}: ${group.map(({ pod }) => pod).join(" ")}`);
  }

  async #guardLogs(): Promise<ReadonlyMap<Host, string>> {
    return new Map(await Promise.all(this.#cloud.hosts.map(async (host) => [host, await guardLogOf(host)] as const)));
  }
}

function apply(rule: (round: RoundRecord) => Verdict, round: RoundRecord): readonly Use[] {
  const { finding, uses } = rule(round);
  demand(finding === undefined, "one writer", finding ?? "");
  return uses;
}

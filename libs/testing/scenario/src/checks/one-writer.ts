// Promise 12. It finds a machine's hollow containers in its logs and its real ones in its cgroups, so it also sees one that is cut off.
import type { Step } from "../scenario.ts";
import type { Cloud } from "../site/cloud.ts";
import type { Host } from "../site/host.ts";
import type { Site } from "../site/site.ts";
import { kindOf } from "../steps/kinds.ts";
import { systemOf } from "../steps/operating-system.ts";
import { demand } from "../violation.ts";
import { queueNamespace } from "../workload/queue.ts";

const pollSeconds = 1;
const containerLine = new RegExp(`"pod":"${queueNamespace}/([\\w-]+)".*"(started|stopped) a hollow container`);
const lapseLine = "the lease has run out";
const commitmentLine = '"standing":"committed"';
/** No server and no peer hears such a node, as when a standby has replaced it. */
const exclusionLine = /was removed from the cluster|certificate has been revoked/;
/** They bring back pods of the past, or have the operator delete a Node. */
const rewindingSteps = ["restore", "recover", "rebuild", "remove", "revert"];

interface Reading {
  /** Of the kubelet's log. */
  readonly length: number;
  readonly running: Set<string>;
}

export class WriterChecker {
  readonly #site: Site;
  readonly #cloud: Cloud;
  readonly #readings = new Map<Host, Reading>();

  constructor(site: Site, cloud: Cloud) {
    this.#site = site;
    this.#cloud = cloud;
  }

  async during<T>(steps: readonly Step[], run: () => Promise<T>): Promise<T> {
    if (!this.#site.topology.failover) return run();
    const lapsesBefore = await this.#lapses();
    let isOver = false;
    const watch = async (): Promise<void> => {
      await this.#poll();
      while (!isOver) {
        await this.#site.time.sleep(pollSeconds);
        const twice = await this.#poll();
        demand(
          twice === undefined || steps.some(({ kind }) => rewindingSteps.includes(kind)),
          "one writer",
          twice ?? "",
        );
      }
    };
    const [result] = await Promise.all([run().finally(() => (isOver = true)), watch()]);
    if (steps.some(mayIsolateNode)) return result;
    for (const [host, count] of await this.#lapses())
      demand(
        count <= (lapsesBefore.get(host) ?? 0),
        "one writer",
        `${host.name} stopped its pods, although it reached most nodes`,
      );
    return result;
  }

  get #hosts(): readonly Host[] {
    return [...this.#site.hosts, ...this.#cloud.machines.values()];
  }

  /** @returns a description of a pod that runs twice */
  async #poll(): Promise<string | undefined> {
    const before = new Map([...this.#readings].map(([host, { running }]) => [host, new Set(running)]));
    const started = new Map<Host, readonly string[]>();
    for (const host of this.#hosts)
      started.set(host, await (this.#site.hasContainers ? this.#inspect(host) : this.#read(host)));
    for (const [host, pods] of started) {
      for (const pod of pods) {
        // It ran there before this start and after it.
        const other = this.#hosts.find(
          (each) =>
            each !== host && before.get(each)?.has(pod) === true && this.#readings.get(each)?.running.has(pod) === true,
        );
        if (other !== undefined) return `${pod} started on ${host.name} while it ran on ${other.name}`;
        if (before.has(host)) this.#site.say(`${pod} has started on ${host.name}`);
      }
    }
    return undefined;
  }

  /** @returns the pods that have started since the last call */
  async #inspect(host: Host): Promise<readonly string[]> {
    const pods = [...(await systemOf(host).runningPods())].filter((name) => name.startsWith("queue-"));
    const before = this.#readings.get(host)?.running;
    this.#readings.set(host, { length: 0, running: new Set(pods) });
    return pods.filter((name) => before?.has(name) !== true);
  }

  /** Hollow containers end with their kubelet. @returns the pods that have started since the last call */
  async #read(host: Host): Promise<readonly string[]> {
    const log = await host.machine.read("data/logs/kubelet.log").catch(() => "");
    const { length = 0, running = new Set<string>() } = this.#readings.get(host) ?? {};
    const started: string[] = [];
    const complete = log.slice(0, log.lastIndexOf("\n") + 1);
    for (const line of complete.slice(length).split("\n")) {
      const [, pod = "", verb] = containerLine.exec(line) ?? [];
      if (/"(starting|stopped) the kubelet"/.test(line)) running.clear();
      if (verb === "stopped") running.delete(pod);
      if (verb !== "started") continue;
      started.push(pod);
      running.add(pod);
    }
    if (!host.isRunning) running.clear();
    this.#readings.set(host, { length: complete.length, running });
    return started;
  }

  async #lapses(): Promise<ReadonlyMap<Host, number>> {
    const counts = new Map<Host, number>();
    for (const host of this.#hosts) {
      const log = await host.machine.read("data/logs/guard.log").catch(() => "");
      counts.set(host, lapsesOfMember(log));
    }
    return counts;
  }
}

/** Counts the lapses in a guard's log, except those between an exclusion and the next commitment. */
function lapsesOfMember(log: string): number {
  let count = 0;
  let isExcluded = false;
  for (const line of log.split("\n")) {
    if (exclusionLine.test(line)) isExcluded = true;
    if (line.includes(commitmentLine)) isExcluded = false;
    if (line.includes(lapseLine) && !isExcluded) count++;
  }
  return count;
}

/** In all other steps every machine stays on, and keeps its link. */
function mayIsolateNode({ kind }: Step): boolean {
  const harmless = ["full-disk", "unmounted-disk", "wrong-clock", "bucket-outage", "slow-provider", "restart-service"];
  return kindOf(kind).isAccident ? !harmless.includes(kind) : ["recover", "rebuild", "remove"].includes(kind);
}

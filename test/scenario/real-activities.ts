// Samples the containers of a machine in the lab from outside, so it also sees one that is cut off.
import { readFile } from "node:fs/promises";
import { systemClock } from "@triarch/base";
import type { SystemdMachine } from "@triarch/lab";
import type { Activity } from "@triarch/scenario";

/** By an id that a restart changes. */
type Containers = Map<string, Pick<Activity, "pod" | "state">>;

const hollowLine = /"pod":"[\w-]+\/([\w-]+)".*"(started|stopped) a hollow container/;
const sigkillMask = 0x100n;

export class RealActivities {
  readonly #machine: SystemdMachine;
  readonly #isHollow: boolean;
  readonly #activities: (Activity & { readonly id: string })[] = [];
  #sampling: Promise<readonly Activity[]> | undefined;

  constructor(machine: SystemdMachine, isHollow: boolean) {
    this.#machine = machine;
    this.#isHollow = isHollow;
  }

  sample(runsTriarch: boolean): Promise<readonly Activity[]> {
    return (this.#sampling ??= this.#sample(runsTriarch).finally(() => (this.#sampling = undefined)));
  }

  /** A period errs on the short side, so two that overlap have really overlapped. */
  async #sample(runsTriarch: boolean): Promise<readonly Activity[]> {
    const untilMs = systemClock.monotonicMs();
    const found = await (this.#isHollow ? this.#hollowContainers(runsTriarch) : this.#realContainers());
    for (const [index, activity] of this.#activities.entries()) {
      if (activity.state !== "running") continue;
      const state = found.get(activity.id)?.state ?? "stopped";
      this.#activities[index] = state === "running" ? { ...activity, untilMs } : { ...activity, state };
      found.delete(activity.id);
    }
    for (const [id, { pod, state }] of found)
      if (state === "running") this.#activities.push({ id, pod, state, fromMs: systemClock.monotonicMs(), untilMs });
    return [...this.#activities];
  }

  /** Each runtime gives a container its pod's name as HOSTNAME. */
  async #realContainers(): Promise<Containers> {
    const found: Containers = new Map();
    for (const pid of await this.#machine.cgroup.child("kubepods.slice").pids()) {
      const [id = "", stat = "", variables = "", status = ""] = await Promise.all(
        ["cgroup", "stat", "environ", "status"].map((file) => readFile(`/proc/${pid}/${file}`, "utf8").catch(() => "")),
      );
      const name = variables.split("\0").find((variable) => variable.startsWith("HOSTNAME="));
      // A sandbox lacks the Services' variables.
      if (id === "" || name === undefined || !variables.includes("KUBERNETES_SERVICE_HOST=")) continue;
      if (isKilled(status)) continue;
      found.set(id, { pod: name.slice("HOSTNAME=".length), state: stat.includes(") T ") ? "suspended" : "running" });
    }
    return found;
  }

  /** They end with their kubelet. */
  async #hollowContainers(runsTriarch: boolean): Promise<Containers> {
    const found: Containers = new Map();
    if (!runsTriarch) return found;
    const log = await readFile(this.#machine.disk.path("data/logs/kubelet.log"), "utf8").catch(() => "");
    for (const line of log.split("\n")) {
      const [, pod = "", verb] = hollowLine.exec(line) ?? [];
      if (/"(starting|stopped) the kubelet"/.test(line)) found.clear();
      if (verb === "stopped") found.delete(pod);
      if (verb === "started") found.set(pod, { pod, state: "running" });
    }
    return found;
  }
}

/** A process that waits for a stalled disk keeps its SIGKILL pending, and never runs its program again. */
function isKilled(status: string): boolean {
  const [, pending = "0"] = /^ShdPnd:\s+([\da-f]+)$/m.exec(status) ?? [];
  return (BigInt(`0x${pending}`) & sigkillMask) !== 0n;
}

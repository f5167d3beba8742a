// Turns a user's plan into a scenario. Roles such as `leader` are looked up when their step runs.
import { setTimeout as delay } from "node:timers/promises";
import type { ServerEndpoint } from "@triarch/plans";
import { skewMs } from "./clock-skew.ts";
import { apiTraffic, peerTraffic } from "./network-faults.ts";
import type { DrillPlan, PlanFault, PlanStep } from "./plan-file.ts";
import type { Drill, Requirement, Scenario } from "./scenario.ts";

type Injection = Extract<PlanStep, { kind: "inject" }>;

const stepMsMax = 60_000;
const toolOf: Partial<Record<PlanFault, Requirement>> = {
  partition: "iptables",
  "packet-loss": "iptables",
  "server-loss": "iptables",
  "disk-full": "strace",
  "disk-slow": "strace",
  "disk-stall": "strace",
  "clock-skew": "faketime",
};
/** A server keeps voting under these faults. */
const mildFaults: readonly PlanFault[] = ["packet-loss", "disk-slow"];

export function planScenario({ name, description, allowOutage, steps, probes }: DrillPlan): Scenario {
  const injections = steps.filter((step) => step.kind === "inject");
  const durationsMs = steps.map((step) => (step.kind === "wait" ? step.durationMs : stepMsMax));
  return {
    name,
    description,
    needs: [...new Set(injections.flatMap(({ fault }) => toolOf[fault] ?? []))],
    probes,
    deadlineMs: durationsMs.reduce((sum, ms) => sum + ms, 3 * stepMsMax),
    ...(allowOutage && { mayLoseQuorum: true }),
    // The drill's own Service has a pod on any node that may fail.
    ...(injections.some(({ fault }) => fault === "server-loss") && { losesServers: true }),
    run: async (drill) => {
      requireKnownServers(injections, drill);
      const run = new PlanRun(drill, allowOutage);
      for (const step of steps) await run.take(step);
      await drill.heal();
    },
  };
}

function requireKnownServers(injections: readonly Injection[], { servers }: Drill): void {
  const known = servers.map(({ name }) => `server/${name}`);
  const unknown = injections.find(({ target }) => target.startsWith("server/") && !known.includes(target));
  if (unknown !== undefined) throw new Error(`${unknown.target} is none of ${known.join(", ")}; no fault was injected`);
}

class PlanRun {
  readonly #drill: Drill;
  readonly #allowOutage: boolean;
  /** The servers that have a fault, and whether it keeps them from voting. */
  readonly #faulty = new Map<ServerEndpoint, boolean>();

  constructor(drill: Drill, allowOutage: boolean) {
    this.#drill = drill;
    this.#allowOutage = allowOutage;
  }

  async take(step: PlanStep): Promise<void> {
    const drill = this.#drill;
    if (step.kind === "wait") return delay(step.durationMs, undefined, { signal: drill.signal });
    if (step.kind === "heal") {
      this.#faulty.clear();
      return drill.heal();
    }
    const { target, fault } = step;
    if (target === "scheduler" || target === "controller-manager") {
      const owner = await drill.holderOf(target);
      return drill.inject({ component: target, owner }, { kind: fault === "stop" ? "stop" : "kill" });
    }
    if (target !== "worker" && !target.startsWith("node/")) return this.#impair(await this.#serverOf(target), fault);
    const owner = target === "worker" ? await drill.busyNode() : target.slice("node/".length);
    const isProcessFault = fault === "kill" || fault === "stop" || fault === "hang";
    return drill.inject({ component: "kubelet", owner }, isProcessFault ? { kind: fault } : apiTraffic(drill.servers));
  }

  #serverOf(target: string): Promise<ServerEndpoint> {
    const drill = this.#drill;
    return drill.until(`a ${target} without a fault`, () => {
      const named = drill.servers.filter(({ name }) => target === `server/${name}`);
      const candidates = target === "leader" || target === "follower" ? drill.withRole(target) : named;
      return candidates.find((server) => this.#faulty.get(server) !== true);
    });
  }

  async #impair(server: ServerEndpoint, fault: PlanFault): Promise<void> {
    const drill = this.#drill;
    this.#faulty.set(server, !mildFaults.includes(fault));
    const down = [...this.#faulty.values()].filter(Boolean).length;
    if (!this.#allowOutage && down * 2 >= drill.voterCount)
      throw new Error(`${fault} of ${server.name} would end the quorum; heal first, or set allowOutage: true`);
    const apiServer = { component: "apiserver", owner: server.name } as const;
    switch (fault) {
      case "server-loss":
        return drill.loseServer(server);
      case "disk-stall":
        return drill.stallDisk(server);
      case "clock-skew":
        await drill.skewClock(server, skewMs);
        return void this.#faulty.set(server, false);
      case "partition":
      case "packet-loss":
        return drill.inject(apiServer, peerTraffic(server, drill.servers, fault === "partition" ? 1 : 0.1));
      default:
        return drill.inject(apiServer, { kind: fault });
    }
  }
}

// RestartAllContainers. Each container is created in a round, which its annotation records. An exit that matches such a
// rule begins the next round, in which the containers of earlier rounds are killed and the pod starts again from its first
// init container, in the same sandbox. The rounds are read from the runtime, so they survive the kubelet's restart. Pure.
import type { Pod } from "@triarch/apimachinery";
import { allContainers, containerNamed, matchingRule } from "../model/pod-containers.ts";
import { newestByName, type KnownContainer } from "./pod-history.ts";

const action = "RestartAllContainers";

export function canRestartAll(pod: Pod): boolean {
  return allContainers(pod).some(({ container }) =>
    container.restartPolicyRules?.some((rule) => rule.action === action),
  );
}

/** The round of a container that is created now. */
export function currentRound(pod: Pod, containers: readonly KnownContainer[]): number {
  const rounds = [...newestByName(containers).values()].map((record) => {
    const container = containerNamed(pod, record.name)?.container;
    const rule =
      container && record.state.kind === "exited" ? matchingRule(container, record.state.exitCode) : undefined;
    return roundOf(record) + (rule?.action === action ? 1 : 0);
  });
  return Math.max(0, ...rounds);
}

/** Marks the containers of earlier rounds. They count as containers of an earlier sandbox, which all run again. */
export function withRounds(pod: Pod, containers: readonly KnownContainer[]): readonly KnownContainer[] {
  if (!canRestartAll(pod)) return containers;
  const round = currentRound(pod, containers);
  return containers.map((record) => {
    if (roundOf(record) >= round) return record;
    const restarts = record.state.kind === "exited" && containerNamed(pod, record.name)?.role !== "ephemeral";
    return { ...record, sandboxId: "", superseded: true, replacing: restarts };
  });
}

function roundOf({ annotation = "{}" }: KnownContainer): number {
  return (JSON.parse(annotation) as { readonly round?: number }).round ?? 0;
}

// The runtime's configuration of a container. Pure.
import type { Container, Pod } from "@triarch/apimachinery";
import type { ContainerConfig, ContainerSecurity, Mount } from "@triarch/cri";
import { resourcesAnnotation } from "./resize.ts";
import { containerResources, oomScoreAdjust } from "./container-resources.ts";
import { expandAll } from "./expansion.ts";

export function containerConfig(options: {
  readonly pod: Pod;
  readonly container: Container;
  readonly attempt: number;
  readonly env: ReadonlyMap<string, string>;
  readonly mounts: readonly Mount[];
  readonly security: ContainerSecurity;
  readonly nodeMemoryBytes: number;
  readonly pidOf: string | undefined;
  readonly round?: number;
}): ContainerConfig {
  const { pod, container, attempt, env, mounts, security, pidOf } = options;
  const { command = [], args = [], workingDir = "" } = container;
  return {
    name: container.name,
    attempt,
    image: container.image ?? "",
    ...(command.length === 0 ? {} : { command: expandAll(command, env) }),
    ...(args.length === 0 ? {} : { args: expandAll(args, env) }),
    ...(workingDir === "" ? {} : { workingDir }),
    env: [...env].map(([name, value]) => ({ name, value })),
    mounts,
    resources: containerResources(container, pod),
    oomScoreAdjust: oomScoreAdjust(pod, container, options.nodeMemoryBytes),
    annotation: resourcesAnnotation(container, options.round, pod),
    security,
    pidOf,
    stdin: container.stdin === true,
    stdinOnce: container.stdinOnce === true,
    tty: container.tty === true,
    stopSignal: container.lifecycle?.stopSignal,
  };
}

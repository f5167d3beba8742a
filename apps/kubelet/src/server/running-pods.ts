// /runningpods: what the runtime runs, whether or not the API knows of it.
import type { Pod } from "@triarch/apimachinery";
import type { ContainerRuntime } from "@triarch/cri";

/** Each pod has only its identity, and the names and images of its running containers. */
export async function runningPods(runtime: Pick<ContainerRuntime, "listPods" | "getPod">): Promise<Pod[]> {
  const pods: Pod[] = [];
  for (const { pod } of await runtime.listPods()) {
    const { sandboxes = [], containers: records = [] } = (await runtime.getPod(pod.uid)) ?? {};
    const containers = records
      .filter(({ state }) => state.kind === "running")
      .map(({ name, image }) => ({ name, image }));
    if (containers.length > 0 || sandboxes.some(({ ready }) => ready))
      pods.push({ metadata: pod, spec: { containers } });
  }
  return pods;
}

// `kubelet --stop-pods`, which the supervisor of a host that was removed runs in place of its kubelet (ADR 23).
import type { NodeRuntime } from "@triarch/cri";
import type { Logger } from "@triarch/telemetry";

/** The pods' own grace periods are in the API, which no longer serves this host. This is Kubernetes' default. */
const graceSeconds = 30;

/** Resolves when no pod of the node has a process left. Its files stay, for the next kubelet or for `triarch down`. */
export async function stopAllPods(runtime: NodeRuntime, logger: Logger): Promise<void> {
  const stop = async (uid: string): Promise<void> => {
    const { pod, containers = [], sandboxes = [] } = (await runtime.getPod(uid)) ?? {};
    const running = containers.filter(({ state }) => state.kind === "running");
    await Promise.all(running.map(({ id }) => runtime.stopContainer(id, graceSeconds)));
    for (const { id } of sandboxes) await runtime.removeSandbox(id);
    if (running.length > 0) logger.info({ pod: `${pod?.namespace}/${pod?.name}` }, "stopped a pod of the removed host");
  };
  const results = await Promise.allSettled((await runtime.listPods()).map(({ pod }) => stop(pod.uid)));
  const failure = results.find((result) => result.status === "rejected");
  if (failure !== undefined) throw failure.reason;
}

// Stands in for the kubelets on a server without nodes: pods that are never restarted succeed, and the others are ready.
// A hollow kubelet would not do, because its containers never exit.
import type { Pod } from "@triarch/apimachinery";
import { seededRng, systemClock } from "@triarch/base";
import { ApiError, createInformer, kubeClientFromFile, resourceRefs } from "@triarch/client";
import { systemPlatform as platform } from "@triarch/platform";

const ready = { phase: "Running", conditions: [{ type: "Ready", status: "True" }] };

/** @returns a function that stops it */
export async function standInKubelet(kubeconfig: string, onFailure: (error: unknown) => void) {
  const common = { clock: systemClock, rng: seededRng(1) };
  const client = await kubeClientFromFile(kubeconfig, { ...common, userAgent: "stand-in" }, { platform });
  const pods = createInformer<Pod>({ ...common, client, ref: resourceRefs.pods }, { platform });
  pods.onChange(({ type, object: { metadata, spec } }) => {
    if (type !== "added") return;
    const key = { namespace: metadata?.namespace ?? "", name: metadata?.name ?? "" };
    const status = spec?.restartPolicy === "Never" ? { phase: "Succeeded" } : ready;
    client.patch(resourceRefs.pods, key, { status }, { type: "merge", subresource: "status" }).catch((error) => {
      // The pod may be deleted while the patch is in flight.
      if (!(error instanceof ApiError && error.code === 404)) onFailure(error);
    });
  });
  const stop = new AbortController();
  await pods.start(stop.signal);
  return async (): Promise<void> => {
    stop.abort();
    await client.close();
  };
}

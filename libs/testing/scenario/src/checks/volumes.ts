// Promise 13.
import type { Site } from "../site/site.ts";
import { demand } from "../violation.ts";
import { podPathOf } from "../workload/shop.ts";

interface Pod {
  readonly metadata?: { readonly uid?: string };
  readonly status?: { readonly phase?: string };
}

/** No pod has started on a volume whose directory is lost, and which the operator has not given up. */
export async function checkLostVolumes({ server, model }: Site): Promise<void> {
  for (const [claim, { podUid, isAccepted }] of model.lostVolumes) {
    if (isAccepted) continue;
    const { statusCode, text } = await server.request("GET", podPathOf(claim));
    const { metadata, status } = statusCode === 200 ? (JSON.parse(text) as Pod) : {};
    const hasStarted = status?.phase === "Running" && metadata?.uid !== podUid;
    demand(!hasStarted, "no silent substitute", `a pod runs on an empty volume in place of ${claim}`);
  }
}

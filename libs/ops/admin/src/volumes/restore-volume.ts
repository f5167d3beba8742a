// `triarch volume restore`.
import { readVolumeAndNode } from "@triarch/recovery";
import { OperationError } from "@triarch/reporting";
import { VolumeError } from "@triarch/volumes";
import { findClaim } from "./claim-lookup.ts";
import { restoreInPlace } from "./restore-in-place.ts";
import type { RestoreContext, RestoreIntent, VolumeRestoreOutcome } from "./restore-options.ts";
import { restoreToClaim } from "./restore-to-claim.ts";
import { restoreToDirectory } from "./restore-to-dir.ts";

/** @throws OperationError. A request that was stored stays, unless the node has given it up. */
export async function restoreVolume(intent: RestoreIntent, context: RestoreContext): Promise<VolumeRestoreOutcome> {
  const { toDir, toClaim } = intent;
  const found =
    intent.claim.namespace === ""
      ? { name: intent.claim, claim: undefined, ...(await readVolumeAndNode(context.client, intent.claim.name)) }
      : await findClaim(context.client, intent.claim);
  try {
    if (toDir !== undefined) return await restoreToDirectory({ ...intent, toDir }, found, context);
    if (toClaim !== undefined) return await restoreToClaim({ ...intent, toClaim }, found, context);
    return await restoreInPlace(intent, found, context);
  } catch (cause) {
    context.signal.throwIfAborted();
    if (!(cause instanceof VolumeError)) throw cause;
    throw new OperationError(cause.failure.code === "unavailable" ? "unavailable" : "rejected", cause.message, {
      cause,
    });
  }
}

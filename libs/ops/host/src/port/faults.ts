// Loaded only on a host that allows faults.
import { messageOf } from "@triarch/base";
import { isLoopback } from "@triarch/host-files";
import { remoteFaultHandler, removeLeftRules, type SupervisorPaths } from "@triarch/supervisor";
import type { Logger } from "@triarch/telemetry";
import type { FaultHandler } from "./port-routes.ts";

/** A host on a loopback address shares its network, and the rules there may be another host's. */
export async function faultHandler(
  { paths, spec }: { readonly paths: SupervisorPaths; readonly spec: { readonly address: string } },
  logger: Logger,
): Promise<FaultHandler> {
  try {
    if (!isLoopback(spec.address) && (await removeLeftRules()))
      logger.info({}, "drill: removed the packet filters of a killed drill");
  } catch (error) {
    logger.warn({ error }, `drill: cannot look for the packet filters of a killed drill: ${messageOf(error)}`);
  }
  return remoteFaultHandler(paths, logger);
}

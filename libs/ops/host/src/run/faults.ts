// Loaded only on a host that allows faults.
import { remoteFaultHandler, type SupervisorPaths } from "@triarch/supervisor";
import type { FaultHandler } from "./port-routes.ts";

export function faultHandler(paths: SupervisorPaths, say: (line: string) => void): FaultHandler {
  return remoteFaultHandler(paths, say);
}

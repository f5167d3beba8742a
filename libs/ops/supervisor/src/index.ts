export * from "./internal.ts";
// These take the place of the exports of the same names above.
export {
  isRunning,
  keepPrograms,
  logTail,
  processStartTime,
  requestJson,
  requireNoCrashLoop,
  rotateLog,
  startSupervisor,
  SupervisedProcess,
  Supervisor,
  SupervisorClient,
} from "./compat/platform.ts";
export type { SupervisorOptions } from "./compat/options.ts";

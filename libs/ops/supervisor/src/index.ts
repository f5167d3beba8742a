export { HttpFailure, jsonListener, readJson, requestJson, type JsonRequest } from "./control/http-json.ts";
export { startSupervisor, SupervisorClient, type SupervisorHandle } from "./control/supervisor-client.ts";
export { supervisorLogger } from "./control/supervisor-logger.ts";
export { Supervisor, type SupervisorOptions } from "./control/supervisor.ts";
export { holdFaultCommand, injectFault } from "./faults/fault-holder.ts";
export { serverLossNoticeMs, type ActiveFault, type Fault, type NetworkFault } from "./faults/fault.ts";
export { faultLeaseMs, LeasedFaults, type FaultCall } from "./faults/leased-faults.ts";
export { removeLeftRules } from "./faults/left-rules.ts";
export { machineState, remoteFaultHandler, type MachineState } from "./faults/this-machine.ts";
export { LastingProcess } from "./lasting/lasting-process.ts";
export { type UnitSpec } from "./lasting/transient-unit.ts";
export { SupervisedProcess, type ManagedProcess } from "./processes/child-process.ts";
export { isCrashLooping, logTail, requireNoCrashLoop } from "./processes/crash-loop.ts";
export { rotateLog } from "./processes/log-rotation.ts";
export {
  socketPath,
  stopOrder,
  supervisorFiles,
  supervisorPaths,
  type LeaseCandidate,
  type ProcessSpec,
  type ProcessStatus,
  type SupervisorPaths,
  type SupervisorState,
} from "./processes/process-spec.ts";
export { keepPrograms } from "./processes/kept-programs.ts";
export { installationFolder, ownProgram, programCommand } from "./processes/programs.ts";
export { isRunning, processStartTime } from "./processes/running-process.ts";
export { faketimeEnvironment } from "./faults/clock-skew.ts";

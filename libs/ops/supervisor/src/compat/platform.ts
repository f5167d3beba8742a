// The released signatures, in which the platform is optional (ADR 22).
import { classWithDefaultPlatform, systemPlatform, withDefaultPlatform, type OnPlatform } from "@triarch/platform";
import * as strict from "../internal.ts";

export const isRunning = withDefaultPlatform(strict.isRunning);
export const keepPrograms = withDefaultPlatform(strict.keepPrograms);
export const logTail = withDefaultPlatform(strict.logTail);
export const processStartTime = withDefaultPlatform(strict.processStartTime);
export const requireNoCrashLoop = withDefaultPlatform(strict.requireNoCrashLoop);
export const rotateLog = withDefaultPlatform(strict.rotateLog);
export const startSupervisor = withDefaultPlatform(strict.startSupervisor);

export function requestJson<T>(
  url: string,
  request: strict.JsonRequest,
  { platform = systemPlatform }: OnPlatform = {},
): Promise<T> {
  return strict.requestJson<T>(url, request, { platform });
}

export const SupervisedProcess = classWithDefaultPlatform(strict.SupervisedProcess);
export type SupervisedProcess = strict.SupervisedProcess;

export const Supervisor = classWithDefaultPlatform(strict.Supervisor);
export type Supervisor = strict.Supervisor;

export const SupervisorClient = classWithDefaultPlatform(strict.SupervisorClient);
export type SupervisorClient = strict.SupervisorClient;

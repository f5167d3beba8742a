// The released signatures, in which the platform is optional (ADR 22).
import type { ClientTls } from "@triarch/host-files/internal";
import {
  classWithDefaultPlatform,
  classWithPositionalOption,
  systemPlatform,
  withDefaultPlatform,
  withPositionalOption,
  type OnPlatform,
} from "@triarch/platform";
import type { JsonRequest } from "@triarch/supervisor/internal";
import * as strict from "../internal.ts";

export const checkDiskLatency = withPositionalOption(strict.checkDiskLatency, "measure");
export const checkDockerEngine = withPositionalOption(strict.checkDockerEngine, "engine");
export const checkModules = withPositionalOption(strict.checkModules, "probe");
export const checkPorts = withDefaultPlatform(strict.checkPorts);
export const checkSystem = withDefaultPlatform(strict.checkSystem);
export const cleanUpNodes = withDefaultPlatform(strict.cleanUpNodes);
export const discoverCa = withPositionalOption(strict.discoverCa, "now");
export const hostOptions = withDefaultPlatform(strict.hostOptions);
export const outlineOf = withDefaultPlatform(strict.outlineOf);
export const probeVirtualIp = withDefaultPlatform(strict.probeVirtualIp);
export const readConfigFile = withDefaultPlatform(strict.readConfigFile);
export const runProbes = withDefaultPlatform(strict.runProbes);
export const startUnit = withDefaultPlatform(strict.startUnit);
export const supervise = withDefaultPlatform(strict.supervise);
export const withDetectedRuntime = withDefaultPlatform(strict.withDetectedRuntime);
export const systemctl = strict.systemctlOn(systemPlatform);

export function callPeer<T>(
  apiUrl: string,
  tls: ClientTls,
  action: string,
  body: object,
  timeoutMs?: number,
  { platform = systemPlatform }: OnPlatform = {},
): Promise<T> {
  return strict.callPeer<T>(apiUrl, tls, action, body, { timeoutMs, platform });
}

export function callServer<T>(
  server: { readonly apiUrl: string; readonly caPem: string },
  action: string,
  body?: object,
  options: JsonRequest = {},
  { platform = systemPlatform }: OnPlatform = {},
): Promise<T> {
  // A body in `options` does not lengthen the timeout.
  const timeoutMs = body === undefined ? 3_000 : 15_000;
  return strict.callServer<T>(server, action, { body, timeoutMs, ...options, platform });
}

export function checkSurroundings(
  host: SurroundingsParameters[0],
  runProgram?: SurroundingsParameters[1]["runProgram"],
  { platform = systemPlatform, ...options }: OnPlatform & { readonly isNew?: boolean } = {},
): ReturnType<typeof strict.checkSurroundings> {
  return strict.checkSurroundings(host, { ...options, runProgram, platform });
}

type SurroundingsParameters = Parameters<typeof strict.checkSurroundings>;

export const InstalledHost = classWithPositionalOption(strict.InstalledHost, "joinUrl");
export type InstalledHost = strict.InstalledHost;

export const Reconciler = classWithDefaultPlatform(strict.Reconciler);
export type Reconciler = strict.Reconciler;

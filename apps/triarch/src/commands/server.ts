// `triarch server` and `triarch agent`.
import {
  hostOptions,
  isServerConfig,
  readConfigFile,
  serveHost,
  type HostFlags,
  type HostOptions,
} from "@triarch/host";
import { usageError } from "@triarch/reporting";
import type { Platform } from "@triarch/platform";
import { runProgram } from "./run-program.ts";

/** Runs a server, or a bare API server if --config names the configuration of one. */
export async function serverCommand(platform: Platform, flags: HostFlags, signal: AbortSignal): Promise<number> {
  const config = await readConfigFile(flags.config, { platform });
  if (!isServerConfig(config)) return run(platform, hostOptions("server", flags, config, { platform }), flags, signal);
  const { config: file = "", logLevel = "info", ...others } = flags;
  if (Object.keys(others).length > 0)
    throw usageError(`${file} configures a bare API server, which accepts only the flag --log-level`);
  return runProgram(platform, "apiserver", ["--config", file, "--log-level", logLevel], signal);
}

/** Runs an agent. */
export async function agentCommand(platform: Platform, flags: HostFlags, signal: AbortSignal): Promise<number> {
  return run(
    platform,
    hostOptions("agent", flags, await readConfigFile(flags.config, { platform }), { platform }),
    flags,
    signal,
  );
}

async function run(platform: Platform, options: HostOptions, flags: HostFlags, signal: AbortSignal): Promise<number> {
  await serveHost(platform, options, { signal, configFile: flags.config });
  return 0;
}

// `triarch server` and `triarch agent`.
import { enroll } from "../host/enroll.ts";
import { hostOptions, isMasterConfig, readConfigFile, type HostFlags, type HostOptions } from "../host/host-options.ts";
import { hostPaths } from "../host/host-spec.ts";
import { hostLogger, runHost } from "../host/run-host.ts";
import { usageError } from "../settings/parse-settings.ts";
import { runProgram } from "./run-program.ts";

/** Runs a server, or a bare master if --config names a master configuration. */
export async function serverCommand(flags: HostFlags, signal: AbortSignal): Promise<number> {
  const config = await readConfigFile(flags.config);
  if (!isMasterConfig(config)) return run(hostOptions("server", flags, config), signal);
  const { config: file = "", logLevel = "info", ...others } = flags;
  if (Object.keys(others).length > 0)
    throw usageError(`${file} configures a bare master, which accepts only the flag --log-level`);
  return runProgram("apiserver", ["--config", file, "--log-level", logLevel], signal);
}

/** Runs an agent. */
export async function agentCommand(flags: HostFlags, signal: AbortSignal): Promise<number> {
  return run(hostOptions("agent", flags, await readConfigFile(flags.config)), signal);
}

async function run(options: HostOptions, signal: AbortSignal): Promise<number> {
  const context = { signal, say: hostLogger(hostPaths(options.dataDir)) };
  await runHost(await enroll(options, context), context);
  return 0;
}

// The API server's entry point. Exit codes: 0 after a requested stop, 1 after a failure, 2 for invalid usage.
import { settingDefaults } from "@triarch/apimachinery";
import { volumeExtension } from "@triarch/backups";
import { messageOf } from "@triarch/base";
import { Command, CommanderError, InvalidArgumentError, Option } from "commander";
import { parseDurationMs } from "@triarch/etcd-server";
import {
  type ServerOptions,
  standaloneServer,
  type StandaloneOptions,
  UsageError,
  writeStandaloneKubeconfig,
  type RunningApiServer,
  startServer,
} from "@triarch/kube-apiserver";
import { systemPlatform, type Platform } from "@triarch/platform";
import {
  limitYoungGenerationFlagToThisThread,
  manageThreadMemory,
  parseLogLevels,
  serveLiveness,
} from "@triarch/telemetry";
import { readConfiguration } from "./configuration.ts";

export { adminToken, standaloneFiles, standaloneServer, validateSettingFile } from "@triarch/kube-apiserver";
export type { ListenAddress, ServerOptions, RunningApiServer, StandaloneOptions } from "@triarch/kube-apiserver";

const storeThread = new URL(
  import.meta.url.endsWith(".ts") ? "./store-thread.ts" : "./store-thread.js",
  import.meta.url,
);

const gatewayProgram = new URL(
  import.meta.url.endsWith(".ts") ? "./volume-gateway.ts" : "./volume-gateway.js",
  import.meta.url,
);

/**
 * Starts an API server in this process, on the real machine.
 * @throws Error | UsageError with a one-line message about the port, data directory, certificates or quorum
 */
export function startApiServer(options: ServerOptions, signal?: AbortSignal): Promise<RunningApiServer> {
  return startWithBackups(systemPlatform, options, signal);
}

function startWithBackups(platform: Platform, options: ServerOptions, signal?: AbortSignal): Promise<RunningApiServer> {
  const installation = options.tuning?.installation;
  const startRouteExtension = volumeExtension(platform, { installation, gatewayProgram });
  const problemMetrics =
    installation && (async () => (await import("./problem-metrics.ts")).problemMetrics(platform, installation));
  return startServer(platform, { ...options, startRouteExtension, problemMetrics }, storeThread, signal);
}

interface Flags {
  readonly config?: string;
  readonly standalone?: boolean;
  readonly port: number;
  readonly token?: string;
  readonly dataDir: string;
  readonly plainHttp?: boolean;
  readonly serviceCidr: string;
  readonly history?: number;
  readonly logLevel: string;
}

function parseFlags(argv: readonly string[]): Flags {
  const program = new Command("apiserver")
    .description("One server: a Kubernetes API server and a member of the replicated store")
    .exitOverride()
    .showHelpAfterError("(see --help)")
    .option("--config <file>", "a server's configuration file (YAML)")
    .addOption(new Option("--standalone", "an API server alone on a one-member store").conflicts("config"))
    .option("--port <port>", "standalone: port on 127.0.0.1", parsePort, 6443)
    .option("--token <token>", "standalone: bearer token of the administrator")
    .option("--data-dir <dir>", "standalone: data directory", ".triarch-api")
    .option("--plain-http", "standalone: HTTP without TLS")
    .option("--service-cidr <cidr>", "standalone: addresses of Services", settingDefaults.serviceCidr.join())
    .option("--history <duration>", "standalone: how long past states are kept (default: 5m)", parseHistory)
    .option("--log-level <levels>", "info, or info,store=debug", parseLevels, "info");
  return program.parse(argv, { from: "user" }).opts<Flags>();
}

function parsePort(text: string): number {
  const port = Number(text);
  if (!Number.isInteger(port) || port < 0 || port > 65_535) throw new InvalidArgumentError("a port from 0 to 65535");
  return port;
}

function parseHistory(text: string): number {
  const historyMs = parseDurationMs(text);
  if (historyMs === undefined || historyMs < 1_000) {
    throw new InvalidArgumentError("a duration of a second or more, such as 10s or 1h");
  }
  return historyMs;
}

function parseLevels(text: string): string {
  try {
    parseLogLevels(text);
  } catch (error) {
    throw new InvalidArgumentError((error as Error).message);
  }
  return text;
}

function standaloneOptions({
  logLevel,
  port,
  token,
  dataDir,
  plainHttp,
  serviceCidr,
  history,
}: Flags): StandaloneOptions {
  return { dataDir, port, token, secure: plainHttp !== true, serviceCidr, historyMs: history, logLevels: logLevel };
}

async function optionsOf(platform: Platform, flags: Flags): Promise<ServerOptions> {
  if (flags.config !== undefined)
    return { ...(await readConfiguration(platform, flags.config)), logLevels: flags.logLevel };
  if (flags.standalone !== true) throw new UsageError("specify --config FILE or --standalone");
  return standaloneServer(standaloneOptions(flags), { platform });
}

/** @returns the exit code */
async function serve(platform: Platform, argv: readonly string[]): Promise<number> {
  const stop = new AbortController();
  for (const name of ["SIGTERM", "SIGINT"] as const) platform.process.once(name, () => stop.abort());
  const flags = parseFlags(argv);
  // Hides the token from `ps`.
  if (flags.token !== undefined) process.title = `triarch apiserver --standalone --data-dir ${flags.dataDir}`;
  const server = await startWithBackups(platform, await optionsOf(platform, flags), stop.signal);
  serveLiveness({ otherThreads: () => server.pingStore(), platform });
  if (flags.standalone === true) {
    // Only now, so that a start that fails leaves the kubeconfig of a running server intact.
    const port = server.addresses[0]?.port ?? flags.port;
    const file = await writeStandaloneKubeconfig(platform, { ...standaloneOptions(flags), port });
    const kept = `${flags.dataDir} has another kubeconfig; remove it and restart to get the administrator's`;
    platform.process.stdout.write(`${file === undefined ? kept : `The administrator's kubeconfig is ${file}`}\n`);
  }
  const stopped = new Promise<undefined>((resolve) => {
    if (stop.signal.aborted) resolve(undefined);
    else stop.signal.addEventListener("abort", () => resolve(undefined));
  });
  const failure = await Promise.race([stopped, server.failed]);
  if (failure !== undefined) throw failure;
  await server.close();
  return 0;
}

function exitCodeOf(platform: Platform, error: unknown): number {
  if (error instanceof CommanderError) return error.exitCode === 0 ? 0 : 2;
  platform.process.stderr.write(`apiserver: ${messageOf(error)}\n`);
  return error instanceof UsageError ? 2 : 1;
}

export async function main(
  platform: Platform,
  argv: readonly string[] = platform.process.argv.slice(2),
): Promise<void> {
  // Exit explicitly, so that a stuck worker thread cannot keep the process alive.
  platform.process.exit(await serve(platform, argv).catch((error) => exitCodeOf(platform, error)));
}

/** Makes this process an API server. It handles the signals, and ends the process. */
export function runApiServer(platform: Platform, argv?: readonly string[]): Promise<void> {
  limitYoungGenerationFlagToThisThread();
  manageThreadMemory();
  return main(platform, argv);
}

if (import.meta.main) await runApiServer(systemPlatform);

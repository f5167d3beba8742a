// The lifecycle that all component programs share: parse flags, run until a signal, release resources, set the exit code.
import { Command, CommanderError } from "commander";
import { kubernetesVersion } from "@triarch/apimachinery";
import { messageOf, seededRng, type Clock, type Rng } from "@triarch/base";
import type { Platform, WithPlatform } from "@triarch/platform";
import {
  BackgroundLog,
  createLogger,
  createRegistry,
  HealthSlis,
  logFd,
  registerBuildInfo,
  serveLiveness,
  startHealthServer,
  type HealthCheck,
  type Logger,
  type Registry,
} from "@triarch/telemetry";
import { type BalancedKubeClient, kubeClientFromFile, type KubeClientOptions } from "../kube-client.ts";
import { clientMetrics } from "./client-metrics.ts";
import { logLevelFlag, portFlag } from "./flags.ts";
import { listenForMetrics, secureListening, type SecureMetricsFlags } from "./secure-metrics.ts";

/** The flags that `componentCommand` declares. */
export interface ComponentFlags extends SecureMetricsFlags {
  readonly healthPort: number;
  readonly logLevel: string;
}

/** What a running program is given. Its clients and health server are closed when the program returns. */
export interface Component {
  readonly platform: Platform;
  readonly name: string;
  readonly logger: Logger;
  readonly registry: Registry;
  readonly clock: Clock;
  readonly rng: Rng;
  /** Aborts on SIGTERM or SIGINT. */
  readonly signal: AbortSignal;
  readonly connect: (
    kubeconfigFile: string,
    options?: Pick<KubeClientOptions, "exactIntegers" | "heartbeats" | "probeIntervalMs">,
  ) => Promise<BalancedKubeClient>;
  /**
   * Serves /metrics, /livez and /readyz on 127.0.0.1 at `--health-port`. With `--metrics-address`, it also serves the
   * metrics there, and the first client from `connect` reviews each request.
   * @param pages further paths on 127.0.0.1
   */
  readonly serveHealth: (
    readyz: readonly HealthCheck[],
    livez?: readonly HealthCheck[],
    pages?: ReadonlyMap<string, () => string>,
  ) => Promise<void>;
}

/** A command with `--health-port` and `--log-level`, to which the program adds its own flags. */
export function componentCommand(
  program: { name: string; description: string; healthPort: number },
  { platform }: WithPlatform,
): Command {
  return new Command(program.name)
    .description(program.description)
    .option("--health-port <port>", "port of /metrics, /livez and /readyz on 127.0.0.1", portFlag, program.healthPort)
    .option("--log-level <levels>", "log level, optionally per component: info,NAME=debug", logLevelFlag, "info")
    .configureOutput({ writeErr: (text) => writeToLog(platform, text) })
    .exitOverride();
}

/** Validates what the parsers of single flags cannot. Required flags may be absent. @throws Error */
type FlagValidator = (options: { readonly readsFiles: boolean }) => void | Promise<void>;

/**
 * Runs `program` with the process's arguments. Exit codes: 0 stopped on request, 1 failed, 2 usage error.
 * If they begin with `--check-flags values` or `--check-flags files`, it only validates the others.
 */
export async function runComponent<Flags extends ComponentFlags>(
  command: Command,
  program: (flags: Flags, component: Component) => Promise<void>,
  { platform, validate }: WithPlatform & { readonly validate?: FlagValidator },
): Promise<void> {
  if (platform.process.argv[2] === "--check-flags") return checkFlags(platform, command, validate);
  const stop = new AbortController();
  platform.process.once("SIGTERM", () => stop.abort()).once("SIGINT", () => stop.abort());
  const resources = new AsyncDisposableStack();
  // A disk that hangs must not stop a component that needs it only for its log.
  const log = new BackgroundLog(platform, logFd({ platform }));
  resources.defer(() => log.flush());
  try {
    const flags = command.parse(platform.process.argv).opts<Flags>();
    await program(flags, createComponent(platform, command.name(), flags, { signal: stop.signal, resources, log }));
  } catch (error) {
    await log.flush();
    const cancelled = stop.signal.aborted && error instanceof Error && error.name === "AbortError";
    if (!cancelled) platform.process.exitCode = reportFailure(platform, command.name(), error);
  } finally {
    stop.abort();
    await resources.disposeAsync();
  }
}

async function checkFlags(platform: Platform, command: Command, validate: FlagValidator | undefined): Promise<void> {
  for (const option of command.options) option.makeOptionMandatory(false);
  // A component that prints its help exits, so that flag is as bad as an unknown one.
  command.helpOption(false).configureOutput({ writeErr: () => undefined });
  const [, , , depth, ...args] = platform.process.argv;
  try {
    command.parse(args, { from: "user" });
    await validate?.({ readsFiles: depth === "files" });
  } catch (error) {
    platform.process.stderr.write(`${messageOf(error)}\n`);
    platform.process.exitCode = 2;
  }
}

function reportFailure(platform: Platform, name: string, error: unknown): number {
  // commander has printed its own message.
  if (error instanceof CommanderError) return error.exitCode === 0 ? 0 : 2;
  writeToLog(platform, `${name}: ${error instanceof Error ? error.message : String(error)}\n`);
  return 1;
}

/** A thread's standard error is the supervisor's, which names the thread's log as the place to look. */
function writeToLog(platform: Platform, text: string): void {
  try {
    platform.files.writeSync(logFd({ platform }), text);
  } catch {
    platform.process.stderr.write(text);
  }
}

function createComponent(
  platform: Platform,
  name: string,
  flags: ComponentFlags,
  { signal, resources, log }: { signal: AbortSignal; resources: AsyncDisposableStack; log: BackgroundLog },
): Component {
  const logger = createLogger({ component: name, levels: flags.logLevel, destination: log }, { platform });
  const registry = createRegistry(name);
  registerBuildInfo(registry, kubernetesVersion);
  const listening = secureListening(flags);
  const clock = platform.clock;
  const rng = seededRng(platform.random.int(2 ** 31));
  const clients: BalancedKubeClient[] = [];
  const observer = clientMetrics(registry, clients);
  let readiness: readonly HealthCheck[] = [];
  serveLiveness({ readyz: () => readiness, platform });
  return {
    platform: platform,
    name,
    logger,
    registry,
    clock,
    rng,
    signal,
    connect: async (kubeconfigFile, options) => {
      const client = await kubeClientFromFile(
        kubeconfigFile,
        {
          heartbeats: true,
          ...options,
          clock,
          rng,
          logger,
          observer,
          userAgent: name,
        },
        { platform },
      );
      clients.push(client);
      resources.defer(() => client.close());
      return client;
    },
    serveHealth: async (readyz, livez = [], pages = new Map()) => {
      readiness = readyz;
      const slis = new HealthSlis({ readyz, livez });
      const sliPage = ["/metrics/slis", () => slis.text()] as const;
      const server = await startHealthServer(
        {
          host: "127.0.0.1",
          port: flags.healthPort,
          registry,
          readyz: slis.checks("readyz"),
          livez: slis.checks("livez"),
          pages: new Map([...pages, sliPage]),
        },
        { platform },
      );
      resources.defer(() => server.close());
      const [client] = clients;
      if (listening === undefined || client === undefined) return;
      const securePages = new Map<string, () => string | Promise<string>>([
        ["/metrics", () => registry.metrics()],
        sliPage,
      ]);
      const secure = listenForMetrics(platform, { ...listening, client, pages: securePages, clock, logger }, signal);
      resources.defer(async () => (await secure)?.close());
    },
  };
}

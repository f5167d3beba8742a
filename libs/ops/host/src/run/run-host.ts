// Runs a server or an agent in the foreground. A first join that fails is rolled back, in the cluster and on disk.
import { join } from "node:path";
import type { HostPaths } from "@triarch/host-files";
import { typedSettings } from "@triarch/host-plan";
import { watchShutdown } from "@triarch/machine";
import { messageOf, printable } from "@triarch/operation";
import { systemPlatform, type OnPlatform } from "@triarch/platform";
import { glibcAllocator, shrinkWhenIdle } from "@triarch/telemetry";
import { Unavailable } from "../join/join-client.ts";
import { SelfRestart } from "./self-restart.ts";
import { ServiceNotifier } from "../machine/systemd-notify.ts";
import { AgentReceipts } from "../peers/agent-receipts.ts";
import { PeerExchange } from "../peers/peer-exchange.ts";
import { supervise } from "../reconcile/supervise.ts";
import { VirtualIp } from "../virtual-ip/virtual-ip.ts";
import { ClientAddress } from "./client-address.ts";
import { HostGuard, type HostEnding } from "./host-guard.ts";
import { hostMachine } from "./host-machine.ts";
import type { InstalledHost } from "./installed-host.ts";
import { PortRoutes } from "./port-routes.ts";
import { StartWatch } from "./start-watch.ts";
import { SupervisorPort } from "./supervisor-port.ts";

export interface HostContext {
  readonly signal: AbortSignal;
  readonly say: (line: string) => void;
  /** The `--config` file, which the host reads again when it restarts for an upgrade. */
  readonly configFile?: string | undefined;
}

/** Runs until the signal aborts or `triarch down` stops the supervisor. */
export async function runHost(host: InstalledHost, context: HostContext, startedGuard?: HostGuard): Promise<void> {
  const { platform, paths, spec } = host;
  const isChanging = spec.addressHistory?.requested !== undefined;
  const guard = startedGuard ?? (await HostGuard.start(platform, { paths, spec, isChanging, say: context.say }));
  await guard.endOnFailure(context.signal, superviseHost(host, guard, context));
}

async function superviseHost(
  host: InstalledHost,
  guard: HostGuard,
  { signal, say, configFile }: HostContext,
): Promise<void> {
  (await glibcAllocator())?.fixThresholds();
  shrinkWhenIdle();
  const installation = new SelfRestart(host.platform, {
    host,
    configFile,
    say,
    stop: (reason) => void supervisor.stop(reason),
  });
  const notifier = new ServiceNotifier(host.platform, host.platform.process.env, say);
  const faultModule = typedSettings(host.spec.settings).allowFaults ? await import("./faults.ts") : undefined;
  const faults = await faultModule?.faultHandler(host, say);
  const exchange = new PeerExchange(host.platform, {
    desired: () => host.desired,
    paths: host.paths,
    joinUrl: host.joinUrl,
  });
  const virtualIp = new VirtualIp(host.platform, host, say);
  const receipts = new AgentReceipts();
  const routes = new PortRoutes({ host, exchange, receipts, faults, virtualIp, say, supervised: () => supervised });
  const port = new SupervisorPort(host, (request) => routes.handle(request));
  let failure: { readonly error: unknown } | undefined;
  let isRejected = false;
  const ending = (): HostEnding => {
    if (isRejected || host.spec.joining === true) return "stop";
    if (signal.aborted) return "signal";
    return failure !== undefined ? "failure" : installation.isRequested ? "upgrade" : "stop";
  };
  const supervised = supervise(
    {
      machine: hostMachine({ host, exchange, port, installation, say }),
      say,
      aroundMasterStop: (stop) => virtualIp.whileWithdrawn(stop),
      lasting: { process: guard.process, end: () => guard.end(ending()) },
    },
    { platform: host.platform },
  );
  const { supervisor, reconciler } = supervised;
  if (guard.started !== undefined) reconciler.groups.add(guard.started);
  const watch = new StartWatch(host.platform, host, supervisor, say);
  const clientAddress = new ClientAddress(host, virtualIp, say);
  const stop = (): void => void supervisor.stop("requested");
  const stopped = new AbortController();
  if (host.spec.role === "server") void handOverAtShutdown(host, say, stopped.signal);
  try {
    await host.chooseHealthPorts();
    await supervisor.open();
    if (signal.aborted) stop();
    signal.addEventListener("abort", stop, { once: true });
    await reconciler.run(async ([planned]) => {
      await virtualIp.follow();
      const outcome = planned && (await clientAddress.review(planned));
      if (outcome?.report.state.kind === "ready") await host.finishStart();
      const state = outcome?.report.state;
      isRejected = state?.kind === "refused";
      await watch.afterPass(outcome);
      if (state?.kind === "ready") await notifier.update(`${host.spec.role} ${host.spec.name} is ready`, true);
      else if (state !== undefined) await notifier.update(`waiting: ${state.message}`, false);
    });
  } catch (error) {
    failure = { error };
  }
  stopped.abort();
  await virtualIp.close();
  const isInterruptedJoin = host.spec.joining === true && (failure !== undefined || signal.aborted);
  const withdrawn = isInterruptedJoin && (await withdraw(host, say));
  port.close();
  await faults?.close();
  await supervisor.stop("the start failed");
  await guard.end(ending());
  if (withdrawn) await discardJoin(host, say);
  if (failure !== undefined && !signal.aborted) throw failure.error;
  if (!signal.aborted) installation.replaceProcessIfRequested();
}

/** Without logind, the master still hands over when it is stopped. */
function handOverAtShutdown(host: InstalledHost, say: HostContext["say"], signal: AbortSignal): Promise<void> {
  const prepare = async (): Promise<void> =>
    (await import("./hand-over.ts")).handOverLeadership(host.platform, host.paths.root, host.spec.name, say);
  return watchShutdown({ reason: "Transferring the store's leadership", prepare, warn: () => undefined }, signal, {
    platform: host.platform,
  });
}

/** @returns whether the cluster has no member that needs this host's data */
async function withdraw(host: InstalledHost, say: HostContext["say"]): Promise<boolean> {
  try {
    return host.spec.role === "agent" || (await (await import("./withdraw.ts")).withdrawLearner(host));
  } catch (error) {
    say(`cannot roll back the join; run the command again to resume it: ${messageOf(error)}`);
    return false;
  }
}

/** The directory was empty before the join. host.json goes last, so that an interrupted removal is still recognised. */
async function discardJoin(host: InstalledHost, say: HostContext["say"]): Promise<void> {
  const { root, spec } = host.paths;
  try {
    await host.call("abort").catch((error: unknown) => {
      if (error instanceof Unavailable) throw error;
    });
    await (await import("../machine/clean-up.ts")).cleanUpNodes(host.topology, { platform: host.platform });
    const entries = (await host.platform.files.readdir(root)).filter(
      (entry) => entry !== "lost+found" && entry !== "host.json",
    );
    for (const path of [...entries.map((entry) => join(root, entry)), spec])
      await host.platform.files.rm(path, { recursive: true, force: true });
    say("rolled back the join");
  } catch (error) {
    say(`cannot roll back the join; run the command again: ${messageOf(error)}`);
  }
}

/** Writes a line to standard error, and to the supervisor's log if its folder exists and has space. */
export function hostLogger(paths: HostPaths, { platform = systemPlatform }: OnPlatform = {}): HostContext["say"] {
  return (message) => {
    const line = `${new Date(platform.clock.nowMs()).toISOString()} ${printable(message)}`;
    platform.process.stderr.write(`${line}\n`);
    try {
      platform.files.appendFileSync(paths.log("supervisor"), `${line}\n`, { mode: 0o600 });
    } catch {
      // Standard error has the line.
    }
  };
}

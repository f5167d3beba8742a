// Runs a server or an agent in the foreground. A first join that fails is rolled back, in the cluster and on disk.
import { join } from "node:path";
import { heldVolumes, mayBeBehindNat } from "@triarch/host-files";
import { typedSettings } from "@triarch/plans";
import { watchShutdown } from "@triarch/machine";
import { messageOf } from "@triarch/reporting";
import { glibcAllocator, manageThreadMemory, type Logger } from "@triarch/telemetry";
import { Unavailable } from "../join/join-client.ts";
import { SelfRestart } from "./self-restart.ts";
import { ServiceNotifier } from "../systemd/systemd-notify.ts";
import { AgentReceipts } from "../peers/agent-receipts.ts";
import { PeerExchange } from "../peers/peer-exchange.ts";
import { supervise } from "../reconcile/supervise.ts";
import { holdAddress } from "../network/held-address.ts";
import { Sites } from "../sites/sites.ts";
import { VirtualIp } from "../virtual-ip/virtual-ip.ts";
import { ClientAddress } from "./client-address.ts";
import { HostGuard, type HostEnding } from "./host-guard.ts";
import { hostMachine } from "./host-machine.ts";
import type { InstalledHost } from "../installed/installed-host.ts";
import { PortRoutes } from "../port/port-routes.ts";
import { StartWatch } from "./start-watch.ts";
import { SupervisorPort } from "../port/supervisor-port.ts";

export interface HostContext {
  readonly signal: AbortSignal;
  readonly logger: Logger;
  /** The `--config` file, which the host reads again when it restarts for an upgrade. */
  readonly configFile?: string | undefined;
}

/** Runs until the signal aborts or `triarch down` stops the supervisor. */
export async function runHost(host: InstalledHost, context: HostContext, startedGuard?: HostGuard): Promise<void> {
  const { platform, paths, spec } = host;
  if (mayBeBehindNat(spec.settings)) await holdAddress(platform, spec.address);
  const isChanging = spec.addressHistory?.requested !== undefined;
  const guard = startedGuard ?? (await HostGuard.start(platform, { paths, spec, isChanging, logger: context.logger }));
  await guard.endOnFailure(context.signal, superviseHost(host, guard, context));
}

async function superviseHost(
  host: InstalledHost,
  guard: HostGuard,
  { signal, logger, configFile }: HostContext,
): Promise<void> {
  if (host.spec.original !== undefined) await (await import("./first-start.ts")).requireOriginalStopped(host, signal);
  (await glibcAllocator())?.fixThresholds();
  manageThreadMemory();
  const installation = new SelfRestart(host.platform, {
    host,
    configFile,
    logger,
    stop: (reason) => void supervisor.stop(reason),
  });
  const notifier = new ServiceNotifier(host.platform, host.platform.process.env, logger);
  const faultModule = typedSettings(host.spec.settings).allowFaults ? await import("../port/faults.ts") : undefined;
  const faults = await faultModule?.faultHandler(host, logger);
  const exchange = new PeerExchange(host.platform, {
    desired: () => host.desired,
    paths: host.paths,
    joinUrl: host.joinUrl,
  });
  const virtualIp = new VirtualIp(host.platform, host, logger);
  const sites = new Sites(host, logger);
  const receipts = new AgentReceipts();
  const routes = new PortRoutes({ host, exchange, receipts, faults, virtualIp, logger, supervised: () => supervised });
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
      machine: hostMachine({
        host,
        exchange,
        port,
        installation,
        unregisteredHosts: () => routes.unregisteredHosts(),
        siteProblems: () => sites.problems,
        logger,
      }),
      logger,
      aroundServerStop: (stop) => virtualIp.whileWithdrawn(stop),
      lasting: { process: guard.process, end: () => guard.end(ending()) },
    },
    { platform: host.platform },
  );
  const { supervisor, reconciler } = supervised;
  if (guard.started !== undefined) reconciler.groups.add(guard.started);
  const watch = new StartWatch(host.platform, host, supervisor, logger);
  const clientAddress = new ClientAddress(host, virtualIp, logger);
  const stop = (): void => void supervisor.stop("requested");
  const stopped = new AbortController();
  if (host.spec.role === "server") void handOverAtShutdown(host, logger, stopped.signal);
  try {
    await host.chooseHealthPorts();
    await supervisor.open();
    await sites.follow();
    if (signal.aborted) stop();
    signal.addEventListener("abort", stop, { once: true });
    await reconciler.run(async ([planned]) => {
      await virtualIp.follow();
      await sites.follow();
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
  await sites.settled();
  const isInterruptedJoin = host.spec.joining === true && (failure !== undefined || signal.aborted);
  const withdrawn = isInterruptedJoin && (await withdraw(host, logger));
  port.close();
  await faults?.close();
  await supervisor.stop("the start failed");
  await guard.end(ending());
  if (withdrawn) await discardJoin(host, logger);
  if (failure !== undefined && !signal.aborted) throw failure.error;
  if (!signal.aborted) installation.replaceProcessIfRequested();
}

/** Without logind, the server still hands over when it is stopped. */
function handOverAtShutdown(host: InstalledHost, logger: Logger, signal: AbortSignal): Promise<void> {
  const prepare = async (): Promise<void> =>
    (await import("./hand-over.ts")).handOverLeadership(host.platform, host.paths.root, host.spec.name, logger);
  return watchShutdown({ reason: "Transferring the store's leadership", prepare, warn: () => undefined }, signal, {
    platform: host.platform,
  });
}

/** @returns whether the cluster has no member that needs this host's data */
async function withdraw(host: InstalledHost, logger: Logger): Promise<boolean> {
  try {
    // Its kubelet may have run pods already. The same command resumes the join.
    if ((await heldVolumes(host.paths.root, { platform: host.platform })).length > 0) return false;
    return host.spec.role === "agent" || (await (await import("./withdraw.ts")).withdrawLearner(host));
  } catch (error) {
    logger.error({ error }, `cannot roll back the join; run the command again to resume it: ${messageOf(error)}`);
    return false;
  }
}

/** The directory had at most the images folder before the join. host.json goes last, so that an interrupted removal is still recognised. */
async function discardJoin(host: InstalledHost, logger: Logger): Promise<void> {
  const { root, spec } = host.paths;
  try {
    await host.call("abort").catch((error: unknown) => {
      if (error instanceof Unavailable) throw error;
    });
    await (await import("../teardown/clean-up.ts")).cleanUpNodes(host.topology, { platform: host.platform });
    const entries = (await host.platform.files.readdir(root)).filter(
      (entry) => !["lost+found", "agent", "host.json"].includes(entry),
    );
    for (const path of [...entries.map((entry) => join(root, entry)), spec])
      await host.platform.files.rm(path, { recursive: true, force: true });
    logger.info({}, "rolled back the join");
  } catch (error) {
    logger.error({ error }, `cannot roll back the join; run the command again: ${messageOf(error)}`);
  }
}

// The whole of `triarch server` and `triarch agent`: the guard first, then the enrolment with its checks, then the host.
import { hostGuardName, hostPaths, mayBeBehindNat, requireDataDirectory, type HostSpec } from "@triarch/host-files";
import { typedSettings, type Settings } from "@triarch/plans";
import type { Platform } from "@triarch/platform";
import { SupervisorClient, supervisorLogger } from "@triarch/supervisor";
import type { Logger } from "@triarch/telemetry";
import { holdAddress } from "../network/held-address.ts";
import { enrollHost } from "./enroll/enroll.ts";
import { givenAddress } from "./enroll/host-address.ts";
import { HostGuard } from "./host-guard.ts";
import type { HostOptions } from "../installed/host-options.ts";
import { runHost, type HostContext } from "./run-host.ts";

export async function serveHost(
  platform: Platform,
  options: HostOptions,
  { signal, configFile }: Omit<HostContext, "logger">,
): Promise<void> {
  const directory = await requireDataDirectory(options.dataDir, [options.role, "empty"], { platform });
  const spec = directory.kind === "empty" ? undefined : directory.spec;
  let settings = (): Settings => ({ ...spec?.settings, ...options.settings });
  const logger = openLog(platform, options.dataDir, () => settings()).child({ host: spec?.name });
  // The guard listens there. If this fails, the host's checks or its status say why.
  if (spec !== undefined && mayBeBehindNat(spec.settings))
    await holdAddress(platform, spec.address).catch(() => undefined);
  const guard = spec && (await startGuardFirst(platform, options, spec, logger));
  const enrolling = enrollHost(options, { signal, configFile, logger }, { platform });
  const host = await (guard?.endOnFailure(signal, enrolling) ?? enrolling);
  // From here on the name is known, and the log level follows the cluster's settings.
  settings = () => host.spec.settings;
  await runHost(host, { signal, configFile, logger: logger.child({ host: host.spec.name }) }, guard);
}

function openLog(platform: Platform, dataDir: string, settings: () => Settings): Logger {
  const file = hostPaths(dataDir).log("supervisor");
  return supervisorLogger(platform, {
    levels: () => typedSettings(settings()).logLevel,
    append: (line) => platform.files.appendFileSync(file, line, { mode: 0o600 }),
    print: (sentence) =>
      platform.process.stderr.write(`${new Date(platform.clock.nowMs()).toISOString()} ${sentence}\n`),
  });
}

/** It gets the stored settings, because those of this command are not validated yet. */
async function startGuardFirst(
  platform: Platform,
  options: HostOptions,
  spec: HostSpec,
  logger: Logger,
): Promise<HostGuard | undefined> {
  const paths = hostPaths(options.dataDir);
  const supervisor = new SupervisorClient(paths, { platform });
  // The enrolment deals with another supervisor, and stops a guard that was not handed over.
  const isTaken = (await supervisor.leftOvers()).some(({ name }) => name === "supervisor" || name === hostGuardName);
  if (isTaken || (await supervisor.status()) !== undefined) return undefined;
  const isChanging = options.rejoin || (givenAddress(options.settings) ?? spec.address) !== spec.address;
  return HostGuard.start(platform, { paths, spec, isChanging, logger });
}

// `triarch service`: systemd units. The host is enrolled first, so that the unit needs no token and no settings.
import { join, resolve } from "node:path";
import {
  awaitProxy,
  awaitWireGuard,
  enrollHost,
  movedBehindRouter,
  guardUnitName,
  hostOptions,
  readConfigFile,
  recoveryKeyNotice,
  requireSameCluster,
  startUnit,
  systemctlOn,
  systemdUnit,
  systemUnitDir,
  unitCacheFolder,
  unitName,
  type HostFlags,
  type HostOptions,
} from "@triarch/host";
import {
  defaultHostDataDir,
  hostPaths,
  inspectDataDirectory,
  mergeSettings,
  requireDataDirectory,
  settingsFromFlags,
} from "@triarch/host-files";
import { settingNames, settingsOf, typedSettings, type HostRole } from "@triarch/plans";
import { itemsRemovedBy, loadSoftdog, softdog, softdogRemedy, tryCommand, type RemovedBy } from "@triarch/machine";
import { OperationError, printable, usageError } from "@triarch/reporting";
import { writePrivateFile } from "@triarch/pki";
import type { Platform } from "@triarch/platform";
import { ownProgram, SupervisorClient } from "@triarch/supervisor";
import { sentenceLogger } from "@triarch/telemetry";

const journalLinesMax = 12;

interface ServiceFlags extends HostFlags {
  /** With another folder, systemctl is not called. */
  readonly unitDir?: string;
  readonly dryRun?: boolean;
  /** Milliseconds to wait until the host is ready. */
  readonly wait?: number;
}

/** Enrolls the host if it is new, writes its unit, starts it and waits until it is ready. */
export async function serviceInstallCommand(
  platform: Platform,
  givenRole: HostRole | undefined,
  flags: ServiceFlags,
  signal: AbortSignal,
): Promise<number> {
  const role = givenRole ?? (await storedRole(platform, flags));
  const misplaced = settingNames.find(
    (name) => name in settingsFromFlags(flags, [name]) && !settingsOf(role).includes(name),
  );
  if (misplaced !== undefined || (role === "agent" && (flags.clusterInit ?? flags.rejoin) === true)) {
    throw usageError(`--${misplaced ?? (flags.rejoin === true ? "rejoin" : "cluster-init")} applies only to servers`);
  }
  const options = hostOptions(role, flags, await readConfigFile(flags.config, { platform }), { platform });
  if (flags.dryRun !== true) await awaitWireGuard(platform, options, signal);
  const unit = await unitOf(platform, options, flags.config);
  if (flags.dryRun === true) {
    platform.process.stdout.write(unit);
    return 0;
  }
  const managed = flags.unitDir === undefined;
  if (managed) requireSystemd(platform);
  if (managed && options.settings["watchdog-device"] === softdog) await requireSoftdog(platform);
  const file = join(flags.unitDir ?? systemUnitDir, unitName(role));
  await platform.files.mkdir(flags.unitDir ?? systemUnitDir, { recursive: true });
  const { kind, paths } = await inspectDataDirectory(options.dataDir, { platform });
  const { dataDir, joinUrl } = options;
  // A configuration file may still name the token of the first join, so only a flag asks for a new one.
  const asksToJoin = joinUrl !== undefined && (flags.token ?? flags.tokenFile) !== undefined && !options.rejoin;
  if (kind !== "empty" && asksToJoin) await requireSameCluster(platform, { role, dataDir, joinUrl });
  if (managed) await new SupervisorClient(paths, { platform }).shutDown();
  // A unit that keeps failing would start again during the enrolment.
  if (managed && platform.files.existsSync(file)) await systemctlOn(platform)("stop", unitName(role));
  const hasChanges = Object.keys(options.settings).length > 0 || options.rejoin || options.joinUrl !== undefined;
  if (kind === "empty" || hasChanges) {
    const logger = sentenceLogger((sentence) => platform.console.error(printable(sentence)));
    await (await enrollHost(options, { signal, logger }, { platform })).deferStart();
  }
  // The enrolment may have detected the runtime.
  await writePrivateFile(file, await unitOf(platform, options, flags.config), { mode: 0o644, platform });
  platform.console.log(`Wrote ${file}.`);
  if (!managed) return 0;
  await systemctlOn(platform)("daemon-reload");
  await systemctlOn(platform)("enable", unitName(role));
  await startHost(platform, options, flags.wait ?? 0, signal);
  if (kind === "empty" && joinUrl !== undefined)
    platform.console.log(
      "Pod traffic between the hosts is not tested yet; run `triarch doctor --cluster` on a server.",
    );
  const notice = role === "server" ? await recoveryKeyNotice(platform, paths) : undefined;
  if (notice !== undefined) platform.console.log(printable(`Next, ${notice}.`));
  return 0;
}

/** @throws OperationError unless the host is ready within the timeout, or that is 0 */
async function startHost(
  platform: Platform,
  { role, dataDir }: HostOptions,
  timeoutMs: number,
  signal: AbortSignal,
): Promise<void> {
  const unit = unitName(role);
  const since = `@${(platform.clock.nowMs() / 1000).toFixed(3)}`;
  const outcome = await startUnit(
    unit,
    { timeoutMs, signal, say: (line) => platform.console.error(printable(line)) },
    { platform },
  );
  const follow = `\`journalctl -fu ${unit}\``;
  if (outcome.kind === "ready") {
    for (const problem of await awaitProxy(platform, hostPaths(dataDir), signal))
      platform.console.error(`warning: ${printable(problem)}; run \`triarch doctor\``);
    return platform.console.log(`The ${printable(outcome.status)}. Its log is in ${follow}.`);
  }
  if (outcome.kind === "waiting") {
    if (timeoutMs === 0) return platform.console.log(`Started it. Follow it with ${follow}.`);
    throw new OperationError(signal.aborted ? "interrupted" : "timeout", `${unit} is not ready yet`, {
      remedy: `it keeps starting; follow it with ${follow}`,
    });
  }
  const journal = await tryCommand("journalctl", ["-u", unit, "--since", since, "-o", "cat", "--no-pager"], {
    platform,
  });
  const lines = journal.stdout.trimEnd().split("\n").slice(-journalLinesMax);
  const isRolledBack = !platform.files.existsSync(hostPaths(dataDir).spec);
  if (isRolledBack) await removeUnit(platform, unit, undefined);
  throw new OperationError("notRunning", [`${unit} failed:`, ...lines].join("\n  "), {
    remedy: isRolledBack
      ? "the join was rolled back and the unit removed; correct the cause and repeat the command"
      : `correct the cause and run \`triarch service install\` again; see ${follow}`,
  });
}

/** Stops and removes the units. Data and containers stay. */
export async function serviceUninstallCommand(
  platform: Platform,
  role: HostRole | undefined,
  { unitDir }: ServiceFlags,
): Promise<number> {
  const folder = unitDir ?? systemUnitDir;
  const units = (role === undefined ? (["server", "agent"] as const) : [role])
    .map(unitName)
    .filter((name) => platform.files.existsSync(join(folder, name)));
  if (units.length === 0) platform.console.log(`There is no triarch unit in ${folder}.`);
  for (const name of units) {
    await removeUnit(platform, name, unitDir);
    platform.console.log(`Removed ${name}. \`triarch down --data-dir DIR --delete-data\` removes containers and data.`);
  }
  return 0;
}

async function removeUnit(platform: Platform, name: string, unitDir: string | undefined): Promise<void> {
  if (unitDir !== undefined) return platform.files.rm(join(unitDir, name));
  requireSystemd(platform);
  await systemctlOn(platform)("disable", "--now", name);
  // The guard's unit still exists only if the supervisor was not running.
  await systemctlOn(platform)("stop", guardUnitName(name)).catch(() => undefined);
  const paths: Record<RemovedBy<"service">, string> = { unit: join(systemUnitDir, name), unitCache: unitCacheFolder };
  for (const item of itemsRemovedBy("service")) await platform.files.rm(paths[item], { recursive: true, force: true });
  await systemctlOn(platform)("daemon-reload");
}

async function unitOf(
  platform: Platform,
  { role, dataDir, settings: given }: HostOptions,
  config: string | undefined,
): Promise<string> {
  const directory = await requireDataDirectory(dataDir, [role, "empty"], { platform });
  const spec = directory.kind === "empty" ? undefined : movedBehindRouter(platform, directory.spec, given);
  const address = spec && !typedSettings(spec.settings).behindRouter ? { "advertise-address": spec.address } : {};
  const settings = mergeSettings(spec && { ...spec.settings, name: spec.name, ...address }, given);
  const command = [
    ...ownProgram(),
    role,
    "--data-dir",
    directory.paths.root,
    ...(config === undefined ? [] : ["--config", resolve(config)]),
  ];
  const { root, store, kubelet, spec: awaitedFile } = hostPaths(dataDir);
  const used = [root, role === "server" ? store : [], kubelet, config === undefined ? [] : resolve(config)].flat();
  // systemd does not follow links, and the store may be one.
  const targets = await Promise.all(used.map((path) => platform.files.realpath(path).catch(() => path)));
  return systemdUnit({
    role,
    command,
    paths: [...new Set([...used, ...targets])],
    awaitedFile,
    needsDocker: typedSettings(settings).runtime === "docker" && (role === "agent" || typedSettings(settings).worker),
  });
}

async function storedRole(
  platform: Platform,
  { dataDir = defaultHostDataDir({ platform }) }: ServiceFlags,
): Promise<HostRole> {
  const { kind } = await requireDataDirectory(dataDir, ["server", "agent", "empty"], { platform });
  if (kind === "empty")
    throw usageError(
      `there is no server or agent in ${dataDir}`,
      "run `triarch service install server FLAGS` or `triarch service install agent FLAGS`",
    );
  return kind;
}

async function requireSoftdog(platform: Platform): Promise<void> {
  const problem = await loadSoftdog(platform);
  if (problem !== undefined) throw new OperationError("hostCheckFailed", problem, { remedy: softdogRemedy });
}

function requireSystemd(platform: Platform): void {
  if (platform.files.existsSync("/run/systemd/system") && platform.process.getuid?.() === 0) return;
  throw new OperationError("hostCheckFailed", "managing a service needs root and a running systemd", {
    remedy: "use sudo; --dry-run prints the unit and --unit-dir only writes it",
  });
}

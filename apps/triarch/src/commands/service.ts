// `triarch service`: systemd units. The host is enrolled first, so that the unit needs no token and no settings.
import { existsSync } from "node:fs";
import { mkdir, realpath, rm } from "node:fs/promises";
import { join, resolve } from "node:path";
import {
  enroll,
  hostOptions,
  readConfigFile,
  recoveryKeyNotice,
  startUnit,
  systemctl,
  systemdUnit,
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
import { settingNames, settingsOf, type HostRole } from "@triarch/host-plan";
import { tryCommand } from "@triarch/machine";
import { OperationError, printable, usageError } from "@triarch/operation";
import { writePrivateFile } from "@triarch/pki";
import { ownProgram, SupervisorClient } from "@triarch/supervisor";

const systemUnitDir = "/etc/systemd/system";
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
  givenRole: HostRole | undefined,
  flags: ServiceFlags,
  signal: AbortSignal,
): Promise<number> {
  const role = givenRole ?? (await storedRole(flags));
  const misplaced = settingNames.find(
    (name) => name in settingsFromFlags(flags, [name]) && !settingsOf(role).includes(name),
  );
  if (misplaced !== undefined || (role === "agent" && (flags.clusterInit ?? flags.rejoin) === true)) {
    throw usageError(`--${misplaced ?? (flags.rejoin === true ? "rejoin" : "cluster-init")} applies only to servers`);
  }
  const options = hostOptions(role, flags, await readConfigFile(flags.config));
  const unit = await unitOf(options, flags.config);
  if (flags.dryRun === true) {
    process.stdout.write(unit);
    return 0;
  }
  const managed = flags.unitDir === undefined;
  if (managed) requireSystemd();
  const file = join(flags.unitDir ?? systemUnitDir, unitName(role));
  await mkdir(flags.unitDir ?? systemUnitDir, { recursive: true });
  const { kind, paths } = await inspectDataDirectory(options.dataDir);
  if (managed) await new SupervisorClient(paths).shutDown();
  // A unit that keeps failing would start again during the enrolment.
  if (managed && existsSync(file)) await systemctl("stop", unitName(role));
  const hasChanges = Object.keys(options.settings).length > 0 || options.rejoin || options.joinUrl !== undefined;
  if (kind === "empty" || hasChanges) await (await enroll(options, { signal, say: console.error })).deferStart();
  // The enrolment may have detected the runtime.
  await writePrivateFile(file, await unitOf(options, flags.config), 0o644);
  console.log(`Wrote ${file}.`);
  if (!managed) return 0;
  await systemctl("daemon-reload");
  await systemctl("enable", unitName(role));
  await startHost(options, flags.wait ?? 0, signal);
  const notice = role === "server" ? await recoveryKeyNotice(paths) : undefined;
  if (notice !== undefined) console.log(printable(`Next, ${notice}.`));
  return 0;
}

/** @throws OperationError unless the host is ready within the timeout, or that is 0 */
async function startHost({ role, dataDir }: HostOptions, timeoutMs: number, signal: AbortSignal): Promise<void> {
  const unit = unitName(role);
  const since = `@${(Date.now() / 1000).toFixed(3)}`;
  const outcome = await startUnit(unit, { timeoutMs, signal, say: (line) => console.error(printable(line)) });
  const follow = `\`journalctl -fu ${unit}\``;
  if (outcome.kind === "ready") return console.log(`The ${printable(outcome.status)}. Its log is in ${follow}.`);
  if (outcome.kind === "waiting") {
    if (timeoutMs === 0) return console.log(`Started it. Follow it with ${follow}.`);
    throw new OperationError(signal.aborted ? "interrupted" : "timeout", `${unit} is not ready yet`, {
      remedy: `it keeps starting; follow it with ${follow}`,
    });
  }
  const journal = await tryCommand("journalctl", ["-u", unit, "--since", since, "-o", "cat", "--no-pager"]);
  const lines = journal.stdout.trimEnd().split("\n").slice(-journalLinesMax);
  const isRolledBack = !existsSync(hostPaths(dataDir).spec);
  if (isRolledBack) await removeUnit(unit, undefined);
  throw new OperationError("notRunning", [`${unit} failed:`, ...lines].join("\n  "), {
    remedy: isRolledBack
      ? "the join was rolled back and the unit removed; correct the cause and repeat the command"
      : `correct the cause and run \`triarch service install\` again; see ${follow}`,
  });
}

/** Stops and removes the units. Data and containers stay. */
export async function serviceUninstallCommand(role: HostRole | undefined, { unitDir }: ServiceFlags): Promise<number> {
  const folder = unitDir ?? systemUnitDir;
  const units = (role === undefined ? (["server", "agent"] as const) : [role])
    .map(unitName)
    .filter((name) => existsSync(join(folder, name)));
  if (units.length === 0) console.log(`There is no triarch unit in ${folder}.`);
  for (const name of units) {
    await removeUnit(name, unitDir);
    console.log(`Removed ${name}. \`triarch down --data-dir DIR --delete-data\` removes containers and data.`);
  }
  return 0;
}

async function removeUnit(name: string, unitDir: string | undefined): Promise<void> {
  if (unitDir !== undefined) return rm(join(unitDir, name));
  requireSystemd();
  await systemctl("disable", "--now", name);
  await rm(join(systemUnitDir, name));
  await systemctl("daemon-reload");
  await rm(unitCacheFolder, { recursive: true, force: true });
}

async function unitOf({ role, dataDir, settings: given }: HostOptions, config: string | undefined): Promise<string> {
  const directory = await requireDataDirectory(dataDir, [role, "empty"]);
  const spec = directory.kind === "empty" ? undefined : directory.spec;
  const settings = mergeSettings(
    spec && { ...spec.settings, name: spec.name, "advertise-address": spec.address },
    given,
  );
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
  const targets = await Promise.all(used.map((path) => realpath(path).catch(() => path)));
  return systemdUnit({
    role,
    command,
    paths: [...new Set([...used, ...targets])],
    awaitedFile,
    needsDocker: (settings.runtime ?? "docker") === "docker" && (role === "agent" || settings.worker === "true"),
  });
}

async function storedRole({ dataDir = defaultHostDataDir() }: ServiceFlags): Promise<HostRole> {
  const { kind } = await requireDataDirectory(dataDir, ["server", "agent", "empty"]);
  if (kind === "empty")
    throw usageError(
      `there is no server or agent in ${dataDir}`,
      "run `triarch service install server FLAGS` or `triarch service install agent FLAGS`",
    );
  return kind;
}

function requireSystemd(): void {
  if (existsSync("/run/systemd/system") && process.getuid?.() === 0) return;
  throw new OperationError("hostCheckFailed", "managing a service needs root and a running systemd", {
    remedy: "use sudo; --dry-run prints the unit and --unit-dir only writes it",
  });
}

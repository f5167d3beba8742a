// `triarch service`: systemd units. The host is enrolled first, so that the unit needs no token and no settings.
import { existsSync } from "node:fs";
import { mkdir, rm } from "node:fs/promises";
import { join, resolve } from "node:path";
import { runCommand } from "@triarch/machine";
import { writePrivateFile } from "@triarch/pki";
import {
  defaultHostDataDir,
  inspectDataDirectory,
  mergeSettings,
  requireDataDirectory,
  settingsFromFlags,
} from "@triarch/data-dir";
import { enroll, hostOptions, readConfigFile, systemdUnit, type HostFlags, type HostOptions } from "@triarch/host";
import { settingNames, settingsOf, type HostRole } from "@triarch/host-plan";
import { OperationError, usageError } from "@triarch/operation";
import { ownProgram, SupervisorClient } from "@triarch/supervisor";

const systemUnitDir = "/etc/systemd/system";
const unitName = (role: HostRole): string => `triarch-${role}.service`;

interface ServiceFlags extends HostFlags {
  /** With another folder, systemctl is not called. */
  readonly unitDir?: string;
  readonly dryRun?: boolean;
}

/** Enrolls the host if it is new, writes its unit, and enables and starts it. */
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
  const hasChanges = Object.keys(options.settings).length > 0 || options.rejoin || options.joinUrl !== undefined;
  if (kind === "empty" || hasChanges) await enroll(options, { signal, say: console.error });
  await writePrivateFile(file, unit, 0o644);
  console.log(`Wrote ${file}.`);
  if (!managed) return 0;
  for (const args of [["daemon-reload"], ["enable", unitName(role)], ["restart", unitName(role)]])
    await systemctl(...args);
  console.log(`Started it. Follow it with \`journalctl -fu ${unitName(role)}\`.`);
  return 0;
}

/** Stops and removes the units. Data and containers stay. */
export async function serviceUninstallCommand(role: HostRole | undefined, { unitDir }: ServiceFlags): Promise<number> {
  const folder = unitDir ?? systemUnitDir;
  const units = (role === undefined ? (["server", "agent"] as const) : [role])
    .map(unitName)
    .filter((name) => existsSync(join(folder, name)));
  if (units.length === 0) console.log(`There is no triarch unit in ${folder}.`);
  for (const name of units) {
    if (unitDir === undefined) await systemctl("disable", "--now", name);
    await rm(join(folder, name));
    if (unitDir === undefined) await systemctl("daemon-reload");
    console.log(`Removed ${name}. \`triarch down --data-dir DIR --delete-data\` removes containers and data.`);
  }
  return 0;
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
  return systemdUnit({
    role,
    command,
    needsDocker: settings.runtime !== "hollow" && (role === "agent" || settings.worker === "true"),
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

async function systemctl(...args: string[]): Promise<void> {
  requireSystemd();
  await runCommand("systemctl", args, { timeoutMs: 120_000 });
}

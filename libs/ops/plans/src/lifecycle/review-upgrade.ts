// Decides, before anything restarts, whether an upgrade may begin and which hosts it covers.
import { votersOf, type HostFacts } from "./hosts.ts";
import { upgradeOrder } from "./plan-upgrade.ts";
import { compareVersions, isVersion, skewProblem } from "./versions.ts";

export interface UpgradeFinding {
  readonly code: "notReady" | "maintenance" | "notInstalled" | "downgrade" | "skew";
  readonly host: string;
  readonly message: string;
  readonly remedy: string;
}

export interface UpgradeReview {
  /** The newest version that is installed on a server. */
  readonly version: string;
  /** The hosts that restart, in the order that holds while the leader stays the same. */
  readonly hosts: readonly string[];
  /** Any of these prevents the upgrade. */
  readonly obstacles: readonly UpgradeFinding[];
  /** Agents and standbys that are left for later. */
  readonly skipped: readonly UpgradeFinding[];
  /** The API pauses while a voter restarts. */
  readonly pausesApi: boolean;
}

export interface UpgradeSubject {
  readonly hosts: readonly HostFacts[];
  readonly leader: string;
  readonly inMaintenance: readonly string[];
}

export function reviewUpgrade({ hosts, leader, inMaintenance }: UpgradeSubject): UpgradeReview {
  const installed = hosts.filter(({ role }) => role !== "agent").map((host) => host.installedVersion);
  const version = installed.filter(isVersion).sort(compareVersions).at(-1) ?? "";
  const obstacles: UpgradeFinding[] = [];
  const skipped: UpgradeFinding[] = [];
  const restarting: HostFacts[] = [];
  for (const host of hosts) {
    const skew = version === "" ? undefined : skewFinding(host, version);
    const isCurrent = host.version === version;
    const finding = skew ?? hostFinding(host, version, inMaintenance);
    if (finding === undefined) restarting.push(...(isCurrent ? [] : [host]));
    // An agent is not trusted, so what it reports keeps only itself from the upgrade.
    else if (host.role === "voter" || (skew !== undefined && host.role !== "agent")) obstacles.push(finding);
    else if (!isCurrent) skipped.push(finding);
  }
  const names = upgradeOrder(restarting, leader).map(({ name }) => name);
  const pausesApi = votersOf(hosts).length < 3 && votersOf(restarting).length > 0;
  return { version, hosts: names, obstacles, skipped, pausesApi };
}

function skewFinding({ name, role, version: running }: HostFacts, version: string): UpgradeFinding | undefined {
  if (!isVersion(running)) return undefined;
  if (compareVersions(running, version) > 0) {
    const message = `${name} runs ${running}, which is newer than the ${version} that is installed on the servers`;
    const remedy = role === "agent" ? `install ${version} on it` : `install ${running} or later on every server`;
    return { code: "downgrade", host: name, message, remedy };
  }
  const skew = skewProblem({ name, version: running }, version);
  const remedy = "upgrade every host by one minor version at a time";
  return skew && { code: "skew", host: name, message: skew.message, remedy };
}

function hostFinding(host: HostFacts, version: string, inMaintenance: readonly string[]): UpgradeFinding | undefined {
  const { name, installedVersion, problem } = host;
  const finding = (code: UpgradeFinding["code"], message: string, remedy: string) => ({
    code,
    host: name,
    message: `${name} ${message}`,
    remedy,
  });
  if (inMaintenance.includes(name))
    return finding("maintenance", "is in maintenance", `run \`triarch host maintenance ${name} off\``);
  if (!host.isReady)
    return finding("notReady", `is not ready${problem ? `: ${problem}` : ""}`, "bring it back, or remove it");
  if (installedVersion === version) return undefined;
  return finding(
    "notInstalled",
    `has ${installedVersion ?? "an unknown version"} installed, not ${version}`,
    `install ${version} on it`,
  );
}

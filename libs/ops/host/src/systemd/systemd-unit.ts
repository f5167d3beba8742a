import type { HostPaths } from "@triarch/host-files";
import type { HostRole } from "@triarch/plans";
import { hostNames } from "@triarch/machine";
import type { UnitSpec } from "@triarch/supervisor";

export const systemUnitDir = hostNames.units;
export const unitEnvironmentFile = "/etc/default/triarch";
export const unitCacheFolder = hostNames.unitCache;
const runtimeUnits = "docker.service containerd.service crio.service";
const oomScoreAdjust = -999;
const openFilesMax = 1_048_576;

export interface UnitOptions {
  readonly role: HostRole;
  readonly command: readonly string[];
  readonly needsDocker: boolean;
  /** Absolute paths whose file systems must be mounted first. */
  readonly paths?: readonly string[];
  /** The unit retries until this file exists, which covers a mount that systemd does not know. */
  readonly awaitedFile?: string;
}

export function unitName(role: HostRole): string {
  return `triarch-${role}.service`;
}

/** The unit that runs a server or an agent. It uses no mount namespace: the engine must see the kubelet's mounts. */
export function systemdUnit({ role, command, needsDocker, paths = [], awaitedFile }: UnitOptions): string {
  const mounts = paths.map((path) => `RequiresMountsFor=${quote(path)}\n`).join("");
  const wait = awaitedFile === undefined ? "" : `ExecStartPre=${commandLine(["test", "-e", awaitedFile])}\n`;
  return `[Unit]
Description=triarch ${role}
# A host is ready only with a quorum of servers. The default dependencies would make the boot wait for that.
DefaultDependencies=no
Requires=sysinit.target
After=sysinit.target basic.target
Conflicts=shutdown.target
Before=shutdown.target
Wants=network-online.target${needsDocker ? " docker.service" : ""}
After=network-online.target time-sync.target ${runtimeUnits}
${mounts}StartLimitIntervalSec=0

[Service]
Type=notify
NotifyAccess=all
${wait}ExecStart=${commandLine(command)}
CacheDirectory=triarch
Environment=NODE_COMPILE_CACHE=%C/triarch
EnvironmentFile=-${unitEnvironmentFile}
Restart=on-failure
RestartSec=2
# systemd counts any exit before readiness as a failure, also that after \`triarch down\`.
RestartPreventExitStatus=0 2
KillMode=mixed
# Below Guaranteed pods, which have -997.
OOMScoreAdjust=${oomScoreAdjust}
OOMPolicy=continue
TimeoutStartSec=infinity
TimeoutStopSec=90
LimitNOFILE=${openFilesMax}
TasksMax=infinity

[Install]
WantedBy=multi-user.target
`;
}

/** @param service the unit of the guard's supervisor */
export function guardUnitName(service: string): string {
  return service.replace(/\.service$/, "-guard.service").replaceAll(/[@\\]/g, "-");
}

/** It has no dependency on `service`, because each kind that passes on a stop also passes on a restart. */
export function guardUnit(service: string, { root, kubelet }: HostPaths): UnitSpec {
  return {
    name: guardUnitName(service),
    properties: [
      "Description=triarch guard of node failover",
      // A shutdown reverses the order. The guard then renews its lease until the pods have exited, for up to 90 s.
      "After=network.target network-online.target",
      `Before=${runtimeUnits}`,
      "TimeoutStopSec=120",
      "KillMode=mixed",
      ...[root, kubelet].map((path) => `RequiresMountsFor=${JSON.stringify(path)}`),
      `OOMScoreAdjust=${oomScoreAdjust}`,
      // Swap is a disk too.
      "MemorySwapMax=0",
      `LimitNOFILE=${openFilesMax}`,
    ],
  };
}

/** systemd expands variables in the arguments, but not in the program's path. */
function commandLine(command: readonly string[]): string {
  return command.map((word, i) => quote(i === 0 ? word : word.replaceAll("$", "$$$$"))).join(" ");
}

/** systemd reads JSON's string escapes; a percent sign starts a specifier. */
function quote(word: string): string {
  return /^[\w/.=:-]+$/.test(word) ? word : JSON.stringify(word).replaceAll("%", "%%");
}

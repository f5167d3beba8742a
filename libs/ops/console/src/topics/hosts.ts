// The hosts view: each host, the operations that span them, and the shared settings. Pure.
import { describeWait, redact, type NamedHostStatus } from "@triarch/admin";
import type { HostRow, Hosts, OperationRow, Selection, Tone } from "@triarch/console-model";
import { lifecycleProgress, type RotationProgress } from "@triarch/plans";
import { OperationError } from "@triarch/reporting";
import type { ClusterFacts } from "../cluster/facts.ts";
import { maintenanceOf } from "./overview.ts";
import { byName, pageOf } from "./paging.ts";

const stateTones = { Ready: "good", Starting: "warning", Blocked: "bad", Unreachable: "bad" } as const;
const rotationPhases = ["pending", "trust", "issue", "retire", "complete"];

export function hostsOf(facts: ClusterFacts, selection: Selection): Hosts {
  const { hosts, object } = facts;
  if (hosts === undefined) {
    const remedy = facts.isAvailable ? "an administrator can grant it; see docs/guides/console.md" : "see the overview";
    throw new OperationError("unavailable", "the Host objects cannot be read", { remedy });
  }
  const silent = facts.servers
    .filter(({ name, role }) => role === "unreachable" && !hosts.some((host) => host.name === name))
    .map(({ name, address }): NamedHostStatus => ({ name, address, role: "server", state: "Unreachable" }));
  const rows = [...hosts, ...silent].map((host) => rowOf(host, facts));
  return {
    hosts: pageOf(rows, selection, {
      text: ({ name, role, address, zone, state, version }) => [name, role, address, zone, state, version].join(" "),
      order: (left, right) => Number(left.role === "agent") - Number(right.role === "agent") || byName(left, right),
    }),
    operations:
      object && [upgradeOf(facts, hosts), rotationOf(facts), rolloutOf(facts)].filter((row) => row !== undefined),
    settings:
      object &&
      Object.entries(object.spec?.settings ?? {}).map(([name, value]) => ({
        name,
        value: redact([value].flat().join(", "), []),
      })),
  };
}

function rowOf(host: NamedHostStatus, facts: ClusterFacts): HostRow {
  const { name, address, zone = "", state, version = "", installedVersion, certificatesExpireAt } = host;
  return {
    name,
    role: host.standby === true ? "standby" : host.role,
    address,
    zone,
    state,
    tone: stateTones[state],
    message: [host.message ?? "", ...(host.problems ?? [])].filter(Boolean).join("; "),
    version,
    installedVersion: installedVersion === version ? undefined : installedVersion,
    certificatesExpireAtMs: certificatesExpireAt === undefined ? undefined : Date.parse(certificatesExpireAt),
    maintenance: maintenanceOf(name, facts),
  };
}

function upgradeOf({ object }: ClusterFacts, hosts: readonly NamedHostStatus[]): OperationRow | undefined {
  const { upgrade } = lifecycleProgress(object?.status?.operations);
  if (upgrade === undefined) return undefined;
  const tones = { Progressing: "warning", Complete: "good", Failed: "bad" } as const;
  return {
    title: `Upgrade to ${upgrade.version}`,
    phase: upgrade.phase,
    tone: tones[upgrade.phase],
    message: [upgrade.message, upgrade.remedy].filter(Boolean).join("; "),
    progress: { done: hosts.filter(({ version }) => version === upgrade.version).length, total: hosts.length },
  };
}

function rotationOf({ object }: ClusterFacts): OperationRow | undefined {
  const rotation = object?.status?.operations?.progress["rotation"] as RotationProgress | undefined;
  if (rotation === undefined) return undefined;
  const { keys, phase, isPaused = false, message } = rotation;
  const tones: Readonly<Record<string, Tone>> = { complete: "good", rejected: "bad" };
  return {
    title: `Rotation of ${keys.join(", ")}`,
    phase: isPaused ? `${phase}, paused` : phase,
    tone: tones[phase] ?? "warning",
    message: message ?? describeWait(rotation),
    progress: { done: Math.max(0, rotationPhases.indexOf(phase)), total: rotationPhases.length - 1 },
  };
}

function rolloutOf({ object }: ClusterFacts): OperationRow | undefined {
  const { phase = "Complete", message = "" } = object?.status?.rollout ?? {};
  if (phase === "Complete") return undefined;
  return { title: "Change of settings", phase, tone: phase === "Progressing" ? "warning" : "bad", message };
}

// From CRI statuses to the kubelet's records. Pure.
import {
  exitReasonOf,
  type ContainerRecord,
  type ContainerResources,
  type ContainerRunState,
  type Sandbox,
  type SandboxConfig,
} from "@triarch/cri";
import type { Value } from "@triarch/protobuf";
import type * as messages from "./api/messages.ts";
import { containerStates, sandboxStates } from "./api/messages.ts";
import { annotationNames, podOf } from "./labels.ts";

export type SandboxStatus = Value<typeof messages.sandboxStatus>;
export type ContainerStatus = Value<typeof messages.containerStatus>;

export function storedConfig({ id, annotations }: SandboxStatus): SandboxConfig {
  const stored = annotations[annotationNames.sandboxConfig];
  if (stored === undefined) throw new Error(`sandbox ${id} was not created by this kubelet`);
  return JSON.parse(stored) as SandboxConfig;
}

export function sandboxRecord(status: SandboxStatus): Sandbox {
  const { pod, attempt, hostNetwork } = storedConfig(status);
  const { ip = "", additionalIps = [] } = hostNetwork ? {} : (status.network ?? {});
  return {
    id: status.id,
    pod,
    attempt,
    createdAtMs: toMs(status.createdAtNanos),
    ready: status.state === sandboxStates.ready && (hostNetwork || ip !== ""),
    ...(ip === "" ? {} : { ip, ips: [ip, ...additionalIps.map((additional) => additional.ip)] }),
  };
}

export function containerRecord(status: ContainerStatus, sandboxId: string): ContainerRecord {
  const { id, metadata, labels, annotations } = status;
  const resources = resourcesOf(status);
  return {
    id,
    pod: podOf(labels),
    sandboxId,
    name: metadata?.name ?? "",
    attempt: metadata?.attempt ?? 0,
    image: annotations[annotationNames.image] ?? "",
    imageId: status.imageRef,
    createdAtMs: toMs(status.createdAtNanos),
    state: runState(status),
    ...(resources === undefined ? {} : { resources }),
    ...(status.user?.linux === undefined ? {} : { user: status.user.linux }),
    annotation: annotations[annotationNames.annotation] || undefined,
  };
}

function resourcesOf({ resources }: ContainerStatus): ContainerResources | undefined {
  if (resources?.linux === undefined) return undefined;
  const { cpuShares, cpuQuota: cpuQuotaMicros, memoryLimit: memoryLimitBytes } = resources.linux;
  return {
    ...(cpuShares > 0 ? { cpuShares } : {}),
    ...(cpuQuotaMicros > 0 ? { cpuQuotaMicros } : {}),
    ...(memoryLimitBytes > 0 ? { memoryLimitBytes } : {}),
  };
}

function runState(status: ContainerStatus): ContainerRunState {
  const neverStarted = status.startedAtNanos <= 0;
  const startedAtMs = toMs(neverStarted ? status.createdAtNanos : status.startedAtNanos);
  if (status.state === containerStates.created) return { kind: "created" };
  // A container in the unknown state may still run. It must not get a twin, and it must be stopped with its pod.
  if (status.state !== containerStates.exited) return { kind: "running", startedAtMs };
  const { exitCode, message } = status;
  return {
    kind: "exited",
    startedAtMs,
    finishedAtMs: Math.max(startedAtMs, toMs(status.finishedAtNanos)),
    exitCode,
    reason: neverStarted ? "ContainerCannotRun" : exitReasonOf(exitCode, status.reason === "OOMKilled"),
    ...(message === "" ? {} : { message }),
  };
}

export function toMs(nanos: number): number {
  return Math.floor(nanos / 1e6);
}

// From Docker's inspect responses to records.
import type { ContainerInspectInfo } from "dockerode";
import { exitReasonOf, type ContainerRecord, type ContainerResources, type ContainerRunState } from "@triarch/cri";
import { labelNames, podOf } from "./labels.ts";

/** @param repoDigest `REPOSITORY@DIGEST` of the image, if it came from a registry */
export function containerRecord(info: ContainerInspectInfo, repoDigest?: string): ContainerRecord {
  const labels = info.Config.Labels;
  return {
    id: info.Id,
    pod: podOf(labels),
    sandboxId: labels[labelNames.sandbox] ?? "",
    name: labels[labelNames.container] ?? "",
    attempt: Number(labels[labelNames.attempt] ?? 0),
    image: labels[labelNames.image] ?? info.Config.Image,
    imageId: repoDigest ?? `docker://${info.Image}`,
    createdAtMs: timeMs(info.Created),
    state: runState(info),
    resources: resourcesOf(info),
    annotation: labels[labelNames.annotation] || undefined,
  };
}

function resourcesOf({ HostConfig: host }: ContainerInspectInfo): ContainerResources {
  const { CpuShares: cpuShares = 0, CpuQuota: cpuQuotaMicros = 0, Memory: memoryLimitBytes = 0 } = host;
  return {
    ...(cpuShares > 0 ? { cpuShares } : {}),
    ...(cpuQuotaMicros > 0 ? { cpuQuotaMicros } : {}),
    ...(memoryLimitBytes > 0 ? { memoryLimitBytes } : {}),
  };
}

function runState(info: ContainerInspectInfo): ContainerRunState {
  const { State: state } = info;
  if (state.Running) return { kind: "running", startedAtMs: timeMs(state.StartedAt) };
  const neverStarted = timeMs(state.StartedAt) <= 0;
  if (neverStarted && state.Error === "") return { kind: "created" };
  const startedAtMs = neverStarted ? timeMs(info.Created) : timeMs(state.StartedAt);
  return {
    kind: "exited",
    startedAtMs,
    finishedAtMs: Math.max(timeMs(state.FinishedAt), startedAtMs),
    exitCode: state.ExitCode,
    reason: neverStarted ? "ContainerCannotRun" : exitReasonOf(state.ExitCode, state.OOMKilled),
    ...(state.Error === "" ? {} : { message: state.Error }),
  };
}

/** Docker writes the year 1 for "never". */
function timeMs(text: string): number {
  const ms = Date.parse(text);
  return Number.isNaN(ms) ? 0 : Math.max(0, ms);
}

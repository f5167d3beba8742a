// Parsers of the flags that keep resources from pods, or limit them.
import { messageOf, parseDurationMs } from "@triarch/base";
import { InvalidArgumentError } from "commander";
import { amounts, isQuantity, type Amounts } from "@triarch/apimachinery";
import { durationFlag } from "@triarch/client";
import { parseThresholds, type Threshold } from "./eviction-plan.ts";

/** The most that a cgroup accepts. */
const kernelPidsMax = 4_194_304;
/** Rejects `10m`, which is Docker's way to write 10 MB, but a hundredth of a byte here. */
const logBytesMin = 1_024;

/** CPU in millicores, `pid` as a count, the rest in bytes. */
export type Reserved = Amounts;

/** `cpu=500m,memory=1Gi` */
export function reservedFlag(list: string): Reserved {
  const entries = list.split(",").map((item) => {
    const [, name, quantity = ""] = /^(cpu|memory|ephemeral-storage|pid)=(\d.*)$/.exec(item.trim()) ?? [];
    if (name !== undefined && isQuantity(quantity)) return [name, quantity] as const;
    throw new InvalidArgumentError("Use cpu, memory, ephemeral-storage or pid with a quantity, such as memory=1Gi.");
  });
  return amounts(Object.fromEntries(entries));
}

/** As in Kubernetes, -1 and 0 mean no limit. */
export function pidsFlag(value: string): number {
  if (/^(-1|\d+)$/.test(value) && Number(value) <= kernelPidsMax) return Number(value);
  throw new InvalidArgumentError(`Use a whole number up to ${kernelPidsMax}, or -1 for no limit.`);
}

/** @returns bytes */
export function logSizeFlag(value: string): number {
  const bytes = isQuantity(value) ? (amounts({ value }).get("value") ?? 0) : 0;
  if (bytes >= logBytesMin && Number.isSafeInteger(bytes)) return bytes;
  throw new InvalidArgumentError("Use a quantity of at least 1Ki, such as 50Mi.");
}

export function logFilesFlag(value: string): number {
  if (/^\d{1,9}$/.test(value) && Number(value) >= 2) return Number(value);
  throw new InvalidArgumentError("Use a whole number of at least 2.");
}

export function thresholdsFlag(list: string): readonly Threshold[] {
  try {
    return parseThresholds(list);
  } catch (error) {
    throw new InvalidArgumentError(`${messageOf(error)}.`);
  }
}

export function durationOrZeroFlag(value: string): number {
  return value === "0" || parseDurationMs(value) === 0 ? 0 : durationFlag(value);
}

// Parsers of flag values, for commander. A rejected value is a usage error (exit code 2).
import { InvalidArgumentError } from "commander";
import { parseDurationMs } from "@triarch/base";
import { parseLogLevels } from "@triarch/telemetry";

/** A TCP port; 0 selects a free one. */
export function portFlag(value: string): number {
  if (!/^\d{1,5}$/.test(value) || Number(value) > 65_535) throw new InvalidArgumentError("Use a port from 0 to 65535.");
  return Number(value);
}

/** Ports separated by commas. */
export function portsFlag(value: string): number[] {
  return value === "" ? [] : value.split(",").map(portFlag);
}

/** A positive duration, in milliseconds. */
export function durationFlag(value: string): number {
  const durationMs = parseDurationMs(value) ?? 0;
  if (durationMs <= 0) throw new InvalidArgumentError("Use a positive duration, such as 500ms, 15s or 2m.");
  return durationMs;
}

/** The value of `--flag=true` or `--flag=false`. */
export function booleanFlag(value: string): boolean {
  if (value !== "true" && value !== "false") throw new InvalidArgumentError("Use true or false.");
  return value === "true";
}

/** Log levels such as `info,raft=debug`, validated and returned unchanged. */
export function logLevelFlag(value: string): string {
  try {
    parseLogLevels(value);
  } catch (error) {
    throw new InvalidArgumentError((error as Error).message);
  }
  return value;
}

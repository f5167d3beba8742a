// Options and value parsers that several command groups share.
import { InvalidArgumentError, Option } from "commander";
import { parseDurationMs } from "@triarch/base";
import { defaultDataDir, limits } from "@triarch/host-files";
import { OperationError } from "@triarch/reporting";
import type { Platform } from "@triarch/platform";

export function port(text: string): number {
  const value = Number(text);
  if (!Number.isInteger(value) || value < 1 || value > 65_000) throw new InvalidArgumentError("a port from 1 to 65000");
  return value;
}

export function count(text: string): number {
  const value = Number(text);
  if (!Number.isSafeInteger(value) || value < 0) throw new InvalidArgumentError("a whole number from 0 on");
  return value;
}

/** A duration in milliseconds; 0 is allowed. */
export function duration(text: string): number {
  const durationMs = text === "0" ? 0 : (parseDurationMs(text) ?? -1);
  if (durationMs < 0) throw new InvalidArgumentError("Use a duration such as 90s, 12h or 30d.");
  return durationMs;
}

export const dataDir = (platform: Platform): Option =>
  new Option("--data-dir <dir>", "data directory").default(defaultDataDir({ platform }));
export const keyFile = (): Option =>
  new Option("--key-file <file>", "the recovery key, or the key of an encrypted snapshot");
export const json = (): Option => new Option("-o, --output <format>", "output format").choices(["json"]);
export const shape = (name: "masters" | "workers") => (text: string) => parseShape(text, name);

export function parseShape(text: string, name: "masters" | "workers"): number {
  const value = Number(text);
  const max = name === "masters" ? limits.serversMax : limits.agentsMax;
  const least = name === "masters" ? 1 : 0;
  if (!Number.isInteger(value) || value < least || value > max) {
    throw new OperationError("usage", `--${name} takes a whole number from ${least} to ${max}, not "${text}"`);
  }
  if (name === "masters" && value % 2 === 0) {
    throw new OperationError(
      "usage",
      `--masters ${value}: an even number of servers survives no more failures than one less`,
      {
        remedy: "use 1, 3, 5 or 7",
      },
    );
  }
  return value;
}

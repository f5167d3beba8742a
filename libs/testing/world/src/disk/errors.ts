import { constants } from "node:os";
import { getSystemErrorMessage } from "node:util";

type ErrorCode = keyof typeof constants.errno;

/** What an error message names. */
export interface Call {
  readonly syscall: string;
  readonly path?: string;
  readonly dest?: string;
}

/** Throws the error that Node makes of a failed system call. */
export function fail(code: ErrorCode, call: Call): never {
  const errno = -constants.errno[code];
  const path = call.path === undefined ? "" : ` '${call.path}'`;
  const dest = call.dest === undefined ? "" : ` -> '${call.dest}'`;
  const error = new Error(`${code}: ${getSystemErrorMessage(errno)}, ${call.syscall}${path}${dest}`);
  throw Object.assign(error, { errno, code }, call);
}

export function codedError(code: string, message: string, call?: Call): Error {
  return Object.assign(new Error(message), { code }, call);
}

export function toError(thrown: unknown): Error {
  return thrown instanceof Error ? thrown : new Error(String(thrown));
}

export function codeOf(error: unknown): unknown {
  return error instanceof Error && "code" in error ? error.code : undefined;
}

/** @returns undefined if `run` fails with one of `codes` */
export function ignoring<T>(codes: readonly unknown[], run: () => T): T | undefined {
  try {
    return run();
  } catch (error) {
    if (!codes.includes(codeOf(error))) throw error;
    return undefined;
  }
}

export function unsupported(feature: string): never {
  throw new Error(`the simulated disk does not support ${feature}`);
}

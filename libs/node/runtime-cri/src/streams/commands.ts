// A command without streams, as for probes and hooks.
import { CommandTimeoutError, type ExecResult } from "@triarch/cri";
import { grpcCodes, hasGrpcCode } from "@triarch/grpc";
import type { Connection } from "../api/connection.ts";
import { cri } from "../api/methods.ts";

const outputBytesMax = 10 * 1024;
const timeoutSecondsMax = 2 ** 31 - 1;

export async function execute(
  connection: Connection,
  id: string,
  request: {
    readonly command: readonly string[];
    readonly timeoutMs: number;
    readonly signal: AbortSignal | undefined;
  },
): Promise<ExecResult> {
  const { command, timeoutMs, signal } = request;
  const timeoutSeconds = Math.min(timeoutSecondsMax, Math.ceil(timeoutMs / 1000));
  // The runtime enforces the timeout. If it does not respond at all, that is its failure and not the command's.
  const silence = AbortSignal.timeout(Math.min(2 ** 31 - 1, Math.ceil(timeoutMs + connection.timeoutMs)));
  const options = { timeoutMs: Infinity, signal: signal === undefined ? silence : AbortSignal.any([signal, silence]) };
  try {
    const { stdout, stderr, exitCode } = await connection.call(cri.execSync, { id, command, timeoutSeconds }, options);
    const length = Math.min(outputBytesMax, stdout.length + stderr.length);
    return { exitCode, output: Buffer.concat([stdout, stderr], length).toString("utf8") };
  } catch (cause) {
    if (!hasGrpcCode(cause, grpcCodes.deadlineExceeded)) throw cause;
    throw new CommandTimeoutError(`command "${command.join(" ")}" did not end in ${timeoutMs / 1000} s`, { cause });
  }
}

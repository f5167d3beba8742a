// exec and attach over version 4 of Kubernetes' remote command protocol: one SPDY stream for each standard stream, one
// for terminal sizes, and one on which the server reports the result.
import type { Writable } from "node:stream";
import { finished } from "node:stream/promises";
import type { CommandEnd, ContainerStreams } from "@triarch/cri";
import type { SpdyStream } from "@triarch/streaming";
import { openSession, textOf } from "./spdy-session.ts";

interface Status {
  readonly status?: string;
  readonly message?: string;
  readonly details?: { readonly causes?: readonly { readonly reason?: string; readonly message?: string }[] };
}

export interface WantedStreams {
  readonly tty: boolean;
  readonly stdin: boolean;
  readonly stdout: boolean;
  readonly stderr: boolean;
}

/** A terminal has no separate error stream, and the runtime requires at least one stream. */
export function wantedStreams({ stdin, stdout, stderr }: ContainerStreams, tty: boolean): WantedStreams {
  const hasStderr = stderr !== undefined && !tty;
  return { tty, stdin: stdin !== undefined, stdout: stdout !== undefined || !hasStderr, stderr: hasStderr };
}

/** Resolves after all output has been handed over, or when the signal aborts. */
export async function runRemoteCommand(url: string, tty: boolean, streams: ContainerStreams): Promise<CommandEnd> {
  const wanted = wantedStreams(streams, tty);
  const session = await openSession(url, "v4.channel.k8s.io", streams.signal);
  const open = (streamtype: string): SpdyStream => session.open({ streamtype });
  const result = textOf(open("error"));
  const stdin = wanted.stdin ? open("stdin") : undefined;
  const stdout = wanted.stdout ? open("stdout") : undefined;
  const stderr = wanted.stderr ? open("stderr") : undefined;
  const outputs = [stdout && copyOutput(stdout, streams.stdout), stderr && copyOutput(stderr, streams.stderr)];
  if (tty) {
    const sizes = open("resize");
    streams.onResize(({ width, height }) => void sizes.write(`${JSON.stringify({ Width: width, Height: height })}\n`));
  }
  // Input that the runtime no longer takes is dropped, so that it does not hold up the client's connection.
  if (stdin !== undefined) streams.stdin?.pipe(stdin).once("error", () => streams.stdin?.resume());
  const [status] = await Promise.all([result, ...outputs]);
  if (stdin !== undefined) streams.stdin?.unpipe(stdin);
  session.close();
  return streams.signal.aborted ? { exitCode: 0 } : commandEnd(status);
}

async function copyOutput(source: SpdyStream, target: Writable | undefined): Promise<void> {
  // Output that has no reader is dropped, so that the command can end.
  const discard = (): void => void source.resume();
  if (target === undefined) discard();
  else source.pipe(target, { end: false }).once("close", discard);
  await finished(source, { writable: false }).catch(() => undefined);
  target?.off("close", discard);
}

function commandEnd(text: string): CommandEnd {
  if (text === "") throw new Error("the runtime closed the connection before the command ended");
  const { status, message, details } = JSON.parse(text) as Status;
  if (status === "Success") return { exitCode: 0 };
  const exitCode = details?.causes?.find(({ reason }) => reason === "ExitCode")?.message;
  if (exitCode === undefined) throw new Error(details?.causes?.[0]?.message ?? message);
  return { exitCode: Number(exitCode) };
}

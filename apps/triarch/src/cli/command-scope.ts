// What surrounds every command that runs to an end: no long silence while it waits, and no connection after it.
import type { Command } from "commander";
import type { Platform } from "@triarch/platform";
import { awaitedBy, watchSilence } from "../output/silence.ts";

export async function inScope<T>(
  platform: Platform,
  command: Command,
  work: (platform: Platform) => Promise<T>,
): Promise<T> {
  const what = awaitedBy(wordsOf(command).join(" "), command.opts());
  if (what === undefined) return work(platform);
  using _watch = watchSilence(platform, what);
  const ended = new AbortController();
  try {
    return await work(withSocketsUntil(platform, ended.signal));
  } finally {
    ended.abort();
  }
}

function wordsOf(command: Command): readonly string[] {
  return command.parent === null ? [] : [...wordsOf(command.parent), command.name()];
}

/**
 * A closed client leaves its handshakes running, and one with a server that hangs would delay the exit by 10 s. Node
 * keeps a listener on the signal for each socket, so this does not suit a command that serves.
 */
function withSocketsUntil(platform: Platform, signal: AbortSignal): Platform {
  const { network } = platform;
  const dispatcherOptions: typeof network.dispatcherOptions = ({ connect, ...options }) =>
    network.dispatcherOptions({
      ...options,
      connect: typeof connect === "function" ? connect : { ...connect, signal },
    });
  return { ...platform, network: { ...network, dispatcherOptions } };
}

// Ends every long silence of a command with a line on standard error. Steps of `Progress` say what they await and write
// more often, so this covers only the time outside them.
import colours from "picocolors";
import type { Platform } from "@triarch/platform";

/** With the delay of a busy thread, no silence lasts 3 s. */
const silenceMsMax = 2_500;

/** Commands that serve, or pass the terminal to another program. A silence is their normal state. */
const unwatched = [
  "api",
  "drill hold-fault",
  "server",
  "agent",
  "envtest",
  "console",
  "proxy",
  "relay",
  "notify run",
  "supervise",
  "config edit",
  "completion",
];

/** What a command awaits, by its first words. */
const awaited: Readonly<Record<string, string>> = {
  down: "the processes and containers to stop",
  status: "the servers to respond",
  forecast: "the cluster's objects",
  doctor: "the checks",
  "support-bundle": "the status and the logs",
  service: "systemd and the host",
  snapshot: "the backups or the store",
  recover: "the other servers or the store",
  repair: "the store's files",
  "move check": "the other cluster or its snapshot",
  member: "the store's members",
  "move-leader": "the store's members",
  volume: "the cluster or the volume's node",
  image: "the container runtime",
  wal: "the log's files",
  drill: "the drill",
};

/** @param command its words, such as `member remove`. @returns undefined if it may be silent */
export function awaitedBy(
  command: string,
  flags: { readonly watch?: boolean; readonly detach?: boolean },
): string | undefined {
  const isIt = (words: string): boolean => `${command} `.startsWith(`${words} `);
  if (unwatched.some(isIt) || flags.watch === true || (command === "up" && flags.detach !== true)) return undefined;
  return Object.entries(awaited).find(([words]) => isIt(words))?.[1] ?? "the cluster";
}

/**
 * It observes the streams themselves, so no command has to report its output. It writes nothing into an unfinished line,
 * which is a prompt or the moving mark of a step.
 */
export function watchSilence({ process, timers, clock }: Platform, what: string): Disposable {
  const stack = new DisposableStack();
  const startedAtMs = clock.monotonicMs();
  let isLineOpen = false;
  const timer = timers.every(silenceMsMax, () => {
    const seconds = ((clock.monotonicMs() - startedAtMs) / 1_000).toFixed(1);
    if (!isLineOpen) process.stderr.write(`… Waiting for ${what}  ${colours.dim(`${seconds} s`)}\n`);
  });
  stack.use(timer.unref());
  // Redirected output is not seen, so it ends no silence.
  for (const stream of process.stdout.isTTY ? [process.stderr, process.stdout] : [process.stderr]) {
    const write = stream.write.bind(stream) as (chunk: string | Uint8Array, ...rest: unknown[]) => boolean;
    stream.write = (chunk: string | Uint8Array, ...rest: unknown[]): boolean => {
      if (chunk.length > 0) isLineOpen = chunk.at(-1) !== (typeof chunk === "string" ? "\n" : 0x0a);
      timer.refresh();
      return write(chunk, ...rest);
    };
    stack.defer(() => void (stream.write = write));
  }
  return stack;
}

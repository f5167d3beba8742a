// `triarch console`.
import { once } from "node:events";
import { join } from "node:path";
import { createInterface } from "node:readline";
import type { ClusterTarget } from "@triarch/cluster-api";
import { startConsole, type ConsoleOptions } from "@triarch/console";
import type { Platform } from "@triarch/platform";
import { openInBrowser } from "../output/browser.ts";

type ConsoleFlags = ClusterTarget & ConsoleOptions["backups"] & { readonly port?: number; readonly open: boolean };

/** The page's files are built into dist/, beside the bundle. */
const assetsFolder = import.meta.url.endsWith(".ts")
  ? join(import.meta.dirname, "../../../../dist")
  : import.meta.dirname;

export async function consoleCommand(platform: Platform, flags: ConsoleFlags, signal: AbortSignal): Promise<number> {
  const { dataDir, kubeconfig, port = 0, open, ...backups } = flags;
  await using cleanup = new AsyncDisposableStack();
  const options = { target: { dataDir, kubeconfig }, backups, port, assetsFolder };
  const running = cleanup.adopt(await startConsole(options), (started) => started.close());
  const printLink = (): void => platform.console.log(running.newLink());
  platform.console.error(
    "This link signs one browser in, within ten minutes. Enter prints another, and Ctrl-C ends the console.",
  );
  printLink();
  if (open) await openInBrowser(platform, () => running.newLink(), cleanup);
  cleanup.adopt(createInterface({ input: platform.process.stdin }).on("line", printLink), (lines) => lines.close());
  if (!signal.aborted) await once(signal, "abort");
  return 0;
}

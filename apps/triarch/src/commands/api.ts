import { runApiServer } from "@triarch/apiserver";
import { requireDataDirectory } from "@triarch/host-files";
import type { Platform } from "@triarch/platform";

export interface ApiOptions {
  readonly port: number;
  readonly token: string;
  readonly dataDir: string;
  readonly plainHttp?: boolean;
  readonly history?: string;
}

/** Runs a standalone API server in this process, which saves the start and the memory of another Node. */
export async function apiCommand(platform: Platform, options: ApiOptions, signal: AbortSignal): Promise<number> {
  await requireDataDirectory(options.dataDir, ["standalone", "empty", "foreign"], { platform });
  const args = [
    "--standalone",
    "--port",
    String(options.port),
    "--token",
    options.token,
    "--data-dir",
    options.dataDir,
  ];
  if (options.plainHttp === true) args.push("--plain-http");
  if (options.history !== undefined) args.push("--history", options.history);
  // From here on the server handles the signals, and ends the process.
  signal.throwIfAborted();
  await runApiServer(platform, args);
  return 0;
}

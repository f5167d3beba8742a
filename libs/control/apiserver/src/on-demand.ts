// The store thread imports this package too. To save its memory, the API thread's code is loaded on first use.
import type { Platform } from "@triarch/platform";
import type { KubeFlags } from "./kube-flags/flags.ts";
import type { ApiServer, ServeApiOptions } from "./server/api-server.ts";
import type { ServerOptions, RunningApiServer } from "./server/server.ts";
import type { StandaloneOptions } from "./server/standalone.ts";

/**
 * @param storeThread the module that the store thread runs, which calls `runStoreThread`
 * @throws Error | UsageError with a one-line message about the port, data directory, certificates or quorum
 */
export async function startServer(
  platform: Platform,
  options: ServerOptions,
  storeThread: URL,
  signal?: AbortSignal,
): Promise<RunningApiServer> {
  return (await import("./server/server.ts")).startServer(platform, options, storeThread, signal);
}

/** Serves the API from the caller's store, without a store thread. @throws Error if an address is in use */
export async function serveApi(platform: Platform, options: ServeApiOptions): Promise<ApiServer> {
  return (await import("./server/api-server.ts")).serveApi(platform, options);
}

/** Reads a server's configuration file. @throws UsageError | Error naming the file and the key */
export async function readConfig(platform: Platform, file: string): Promise<Omit<ServerOptions, "logLevels">> {
  return (await import("./server/config.ts")).readConfig(platform, file);
}

/** Builds a test server's options from kube-apiserver's flags. @throws UsageError | Error naming the flag */
export async function readServerFlags(platform: Platform, flags: KubeFlags, dataDir: string): Promise<ServerOptions> {
  return (await import("./kube-flags/server-flags.ts")).readServerFlags(platform, flags, dataDir);
}

/** Writes `kubeconfig` into the data directory of a standalone server. @returns its path, unless it is foreign */
export async function writeStandaloneKubeconfig(
  platform: Platform,
  options: StandaloneOptions,
): Promise<string | undefined> {
  return (await import("./server/standalone-kubeconfig.ts")).writeStandaloneKubeconfig(platform, options);
}

/** A server loads these schemas only when it has such a file. @throws ConfigFileError */
export async function validateSettingFile(flag: string, content: Uint8Array): Promise<void> {
  (await import("./configuration/setting-files.ts")).validateSettingFile(flag, content);
}

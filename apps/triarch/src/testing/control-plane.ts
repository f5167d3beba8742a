// The control plane of a test: one API server, or three with faults, and optionally the other components.
import { existsSync } from "node:fs";
import { join } from "node:path";
import { startApiServer } from "@triarch/apiserver";
import type { ServerOptions } from "@triarch/kube-apiserver";
import type { Features } from "./features.ts";
import type { InjectedFault } from "./index.ts";
import { optionsOf, type ServerSource } from "./server-source.ts";

export interface ControlPlaneOptions extends Features {
  readonly source: ServerSource;
  readonly onFault: (fault: InjectedFault) => void;
  /** Cancels the start. */
  readonly signal: AbortSignal;
}

export interface ControlPlane {
  readonly port: number;
  /** Resolves with the cause of a fatal failure. The caller must then close it. */
  readonly failed: Promise<Error>;
  close(): Promise<void>;
}

/** Resolves when everything is ready. No request is served before. */
export async function startControlPlane(options: ControlPlaneOptions): Promise<ControlPlane> {
  const server = await optionsOf(options.source);
  checkDataDir(server, options);
  if (options.controllers !== undefined || options.faults !== undefined)
    return (await import("./test-cluster.ts")).startTestCluster(server, options);
  const apiServer = await startApiServer({ ...server, test: {} }, options.signal);
  return { port: apiServer.addresses[0]?.port ?? 0, failed: apiServer.failed, close: () => apiServer.close() };
}

/** One server and three keep their data in different folders, so the other mode would start empty. */
function checkDataDir({ dataDir }: ServerOptions, { faults }: Features): void {
  const [other, mode] = faults === undefined ? ["m1", "with"] : ["member", "without"];
  if (existsSync(join(dataDir, other)))
    throw new Error(`${dataDir} was written ${mode} faults; start it ${mode} them, or use another directory`);
}

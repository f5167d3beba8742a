import { join, resolve } from "node:path";
import type { Platform } from "@triarch/platform";
import type { RunningProcess } from "./running-process.ts";

/** Where a supervisor keeps its files. */
export interface SupervisorPaths {
  readonly root: string;
  readonly run: string;
  readonly logs: string;
  readonly log: (name: string) => string;
}

export function supervisorPaths(dataDir: string): SupervisorPaths {
  const root = resolve(dataDir);
  const logs = join(root, "logs");
  return { root, run: join(root, "run"), logs, log: (name) => join(logs, `${name}.log`) };
}

/** A Lease in kube-system, and the prefix of a candidate's holder identity. */
export interface LeaseCandidate {
  readonly name: string;
  readonly identity: string;
}

/** A process of the cluster that the supervisor keeps running. */
export interface ProcessSpec {
  /** Unique in the cluster. It is also the name of the log file. */
  readonly name: string;
  readonly command: readonly [string, ...string[]];
  readonly env?: Readonly<Record<string, string>>;
  /** The processes of one group stop together, and groups stop in the order of `stopOrder`. */
  readonly group: "apiserver" | "control" | "node";
  /** The Lease that the supervisor releases if this process exits while holding it. */
  readonly lease?: LeaseCandidate;
  /** Runs as a thread of the supervisor, which saves the memory of a Node process. */
  readonly thread?: boolean;
  /** It may take this much longer than others to exit. */
  readonly extraStopMs?: number;
}

export const stopOrder: readonly ProcessSpec["group"][] = ["node", "control", "apiserver"];

export interface ProcessStatus {
  readonly name: string;
  readonly group: ProcessSpec["group"];
  /** Undefined while it is not running, and for a thread. */
  readonly pid: number | undefined;
  /** Identifies the current run of a thread. */
  readonly threadId?: number | undefined;
  /** Its own systemd unit, if it has one. */
  readonly unit?: string | undefined;
  readonly state: "running" | "backoff" | "held" | "stopped";
  readonly restarts: number;
  /** Consecutive runs that exited soon after their start. */
  readonly earlyExits?: number;
  readonly lastExit: string | undefined;
  readonly logFile: string;
}

/** The content of run/processes.json. */
export interface SupervisorState {
  readonly supervisor: RunningProcess;
  readonly processes: readonly RunningProcess[];
  /** The name of the process that the next supervisor adopts. */
  readonly lasting?: string | undefined;
}

/** The kernel limits the path of a unix socket to 108 bytes. */
const socketPathBytesMax = 100;

/** The supervisor's files in a data directory. */
export function supervisorFiles(platform: Platform, paths: SupervisorPaths) {
  return {
    plan: join(paths.run, "plan.json"),
    state: join(paths.run, "processes.json"),
    socket: socketPath(platform, paths, "supervisor"),
  };
}

/** The unix socket of the supervisor or of one of its processes. */
export function socketPath(platform: Platform, paths: SupervisorPaths, name: string): string {
  const inside = join(paths.run, `${name}.sock`);
  if (Buffer.byteLength(inside) <= socketPathBytesMax) return inside;
  const suffix = name === "supervisor" ? "" : `-${name}`;
  // Every command loads this module, and few paths are this long.
  const { createHash } = process.getBuiltinModule("node:crypto");
  return join(
    platform.os.tmpdir(),
    `triarch-${createHash("sha256").update(paths.root).digest("hex").slice(0, 16)}${suffix}.sock`,
  );
}

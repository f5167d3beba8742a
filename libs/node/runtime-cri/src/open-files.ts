// CRI has no field for the limit on open files. A container inherits it from its pod's shim, and containerd 2 leaves that
// at systemd's default of 1,024. So the shim's limit is raised, which changes nothing outside the pod.
import { readFile } from "node:fs/promises";
import { runCommand } from "@triarch/machine";
import { systemPlatform as platform } from "@triarch/platform";
import type { Connection } from "./api/connection.ts";
import { cri } from "./api/methods.ts";

/** As on k3s. */
const openFilesWanted = 1_048_576;

/** Precedes the start of a container. @throws CommandError */
export async function raiseOpenFiles(connection: Connection, sandboxId: string): Promise<void> {
  const { info } = await connection.call(cri.sandboxStatus, { id: sandboxId, verbose: true });
  const { pid } = JSON.parse(info["info"] ?? "{}") as { readonly pid?: number };
  const [, shim] = /^PPid:\s+(\d+)$/m.exec(await readProcess(pid, "status")) ?? [];
  // The pid may have been reused, or be one of a virtual machine.
  const [program = "", ...args] = (await readProcess(shim, "cmdline")).split("\0");
  if (!program.includes("containerd-shim") || !args.includes(sandboxId)) return;
  const [, soft, hard] = /^Max open files\s+(\d+)\s+(\d+)/m.exec(await readProcess(shim, "limits")) ?? [];
  // Go marks an inherited soft limit in this way, and hands it on unless another process changes the limit. A unit's
  // own LimitNOFILE makes both equal, and stays.
  if (Number(soft) !== Number(hard) - 1) return;
  const setLimit = (limit: number): Promise<string> =>
    runCommand("prlimit", [`--pid=${shim}`, `--nofile=${limit}:${limit}`], { timeoutMs: 10_000, platform });
  // A machine that is itself a container may not be allowed to raise the hard limit.
  await setLimit(openFilesWanted).catch(() => setLimit(Number(hard)));
}

function readProcess(pid: number | string | undefined, file: string): Promise<string> {
  return readFile(`/proc/${pid}/${file}`, "utf8").catch(() => "");
}

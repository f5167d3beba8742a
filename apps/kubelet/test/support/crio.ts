// A CRI-O of a test's own, with Debian's conmon and crun. Everything that it writes is in one folder.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, openSync } from "node:fs";
import { mkdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import {
  commandPath,
  findCniPluginDir,
  hasCommand,
  localPauseImage,
  removeMountedTree,
  withBusyboxArchive,
} from "@triarch/machine";
import { systemPlatform as platform } from "@triarch/platform";
import { criVersion, importIntoCri } from "@triarch/runtime-cri";
import { programsFolder, waitFor } from "@triarch/test-support";

const pause = { Cmd: ["sh", "-c", "while :; do sleep 2147483647 & wait; done"] };

/** False, or the reason why a test with CRI-O is skipped. */
export async function needsCrio(): Promise<string | false> {
  const hasTools = (
    await Promise.all(["conmon", "crun", "podman"].map((name) => hasCommand(name, { platform })))
  ).every(Boolean);
  const hasCrio = ["crio", "pinns"].every((name) => existsSync(join(programsFolder(), name)));
  return !(hasTools && hasCrio) && `needs conmon, crun and podman, and CRI-O's crio and pinns in ${programsFolder()}`;
}

/**
 * Starts an instance that stops with `resources`. Its pods must have been removed by then.
 * @param enter the command prefix that enters the node's namespaces
 * @returns its endpoint
 */
export async function startCrio(
  folder: string,
  enter: readonly string[],
  resources: AsyncDisposableStack,
): Promise<string> {
  for (const name of ["net.d", "conf.d", "run"]) await mkdir(join(folder, name), { recursive: true });
  resources.defer(() => removeMountedTree(folder, { platform }));
  await writeFile(join(folder, "policy.json"), JSON.stringify({ default: [{ type: "insecureAcceptAnything" }] }));
  const crun = `#!/bin/sh\nexec sh '${join(import.meta.dirname, "restricted-crun.sh")}' '${crunPath()}' "$@"\n`;
  await writeFile(join(folder, "crun"), crun, { mode: 0o755 });
  await writeFile(join(folder, "crio.conf"), configText(folder));
  const log = openSync(join(folder, "crio.log"), "a");
  const flags = ["--config", join(folder, "crio.conf"), "--config-dir", join(folder, "conf.d")];
  const child = spawn("env", [...enter, join(programsFolder(), "crio"), ...flags], {
    stdio: ["ignore", log, log],
    env: { ...process.env, PATH: commandPath({ platform }) },
  });
  resources.defer(async () => {
    if (child.kill()) await once(child, "exit");
  });
  const endpoint = `unix://${join(folder, "run/crio.sock")}`;
  await waitFor(() => criVersion(endpoint), { what: `CRI-O, which logs to ${join(folder, "crio.log")}` });
  await withBusyboxArchive({ [localPauseImage]: pause }, (archive) => importIntoCri(endpoint, archive));
  return endpoint;
}

/** CRI-O 1.36 needs a newer one than Debian 12's, such as Debian 13's. */
function crunPath(): string {
  const own = join(programsFolder(), "crun");
  return existsSync(own) ? own : "/usr/bin/crun";
}

function configText(folder: string): string {
  const path = (name: string): string => JSON.stringify(join(folder, name));
  return `[crio]
root = ${path("storage")}
runroot = ${path("run/storage")}
storage_driver = "overlay"
log_dir = ${path("logs")}
version_file = ${path("run/version")}
clean_shutdown_file = ${path("clean.shutdown")}
[crio.api]
listen = ${path("run/crio.sock")}
[crio.runtime]
log_level = "warn"
cgroup_manager = "${existsSync("/run/systemd/system") ? "systemd" : "cgroupfs"}"
container_exits_dir = ${path("run/exits")}
container_attach_socket_dir = ${path("run")}
namespaces_dir = ${path("run")}
pinns_path = ${JSON.stringify(join(programsFolder(), "pinns"))}
enable_criu_support = false
irqbalance_config_restore_file = "disable"
[crio.runtime.runtimes.crun]
runtime_path = ${path("crun")}
runtime_root = ${path("run/crun")}
monitor_cgroup = "pod"
[crio.image]
pause_image = "localhost/${localPauseImage}"
pause_command = ""
signature_policy = ${path("policy.json")}
[crio.network]
network_dir = ${path("net.d")}
plugin_dirs = [${JSON.stringify(findCniPluginDir({ platform }))}]
[crio.nri]
enable_nri = false
`;
}

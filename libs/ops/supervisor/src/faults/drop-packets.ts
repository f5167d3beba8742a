// Drops one process's packets with iptables. Members of a local cluster share an address, so rules identify existing
// connections by source port, and future ones by a cgroup into which the process is moved.
import { mkdir, open, readFile, rmdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { readCommand, runCommand } from "@triarch/machine";
import { systemPlatform } from "@triarch/platform";
import type { NetworkFault } from "./fault.ts";

export async function dropPackets(pid: number, fault: NetworkFault, undo: AsyncDisposableStack): Promise<void> {
  const enter = [`--net=${await pinNetworkNamespace(pid, undo)}`];
  const matches = fault.listenPort === undefined ? [] : [`INPUT -p tcp --dport ${fault.listenPort}`];
  if (fault.remotePorts.length > 0) {
    const outbound = `OUTPUT -p tcp -m multiport --dports ${[...new Set(fault.remotePorts)].join(",")}`;
    matches.push(`${outbound} -m cgroup --path ${JSON.stringify(await moveToOwnCgroup(pid, undo))}`);
    const sockets = await readCommand("nsenter", [...enter, "ss", "-tnp"], { platform: systemPlatform });
    for (const line of sockets.split("\n").filter((socket) => socket.includes(`pid=${pid},`))) {
      const [, local, remote] = /:(\d+)\s+\S+:(\d+)\s/.exec(line) ?? [];
      if (fault.remotePorts.includes(Number(remote))) matches.push(`OUTPUT -p tcp --sport ${local} --dport ${remote}`);
    }
  }
  const chance = fault.probability < 1 ? `-m statistic --mode random --probability ${fault.probability}` : "";
  const apply = async (operation: "-I" | "-D"): Promise<void> => {
    const rules = matches.map(
      (match) => `${operation} ${match} ${chance} -m comment --comment triarch-drill -j DROP\n`,
    );
    await runCommand("nsenter", [...enter, "iptables-restore", "--noflush", "-w"], {
      input: `*filter\n${rules.join("")}COMMIT\n`,
      platform: systemPlatform,
    });
  };
  await apply("-I");
  undo.defer(() => apply("-D"));
}

/** @returns a path to the namespace that stays valid if the process exits */
export async function pinNetworkNamespace(pid: number, undo: AsyncDisposableStack): Promise<string> {
  return `/proc/${process.pid}/fd/${undo.use(await open(`/proc/${pid}/ns/net`)).fd}`;
}

/** @returns the new cgroup's path within the unified hierarchy */
async function moveToOwnCgroup(pid: number, undo: AsyncDisposableStack): Promise<string> {
  const root = /^\S+ (\S+) cgroup2 /m.exec(await readFile("/proc/mounts", "utf8"))?.[1];
  const parent = /^0::(.*)$/m.exec(await readFile(`/proc/${pid}/cgroup`, "utf8"))?.[1];
  if (root === undefined || parent === undefined) throw new Error("network faults need a mounted cgroup2 hierarchy");
  const path = join(parent, `triarch-drill-${process.pid}`);
  await mkdir(join(root, path));
  undo.defer(async () => {
    // This includes children that the process has started meanwhile, which may exit at any moment.
    for (const member of (await readFile(join(root, path, "cgroup.procs"), "utf8")).match(/\d+/g) ?? []) {
      await writeFile(join(root, parent, "cgroup.procs"), member).catch(() => undefined);
    }
    await rmdir(join(root, path));
  });
  await writeFile(join(root, path, "cgroup.procs"), String(pid));
  return path;
}

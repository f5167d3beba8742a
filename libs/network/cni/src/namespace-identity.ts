// A path such as /proc/PID/ns/net can lead to another namespace after a reboot or pid reuse, and CNI DEL deletes the
// interface in whatever namespace it is given. A stored path is therefore used only after its identity is verified.
import { open, readFile, type FileHandle } from "node:fs/promises";

/** An open network namespace. `path` leads to the same namespace until it is disposed. */
export interface PinnedNamespace extends AsyncDisposable {
  readonly path: string;
  /** Boot id, namespace inode and, because inodes are reused too, the start time of the owning process. */
  readonly identity: string;
}

/** @returns undefined when the path no longer exists */
export async function pinNamespace(path: string): Promise<PinnedNamespace | undefined> {
  let handle: FileHandle | undefined;
  try {
    const opened = (handle = await open(path, "r"));
    const bootId = (await readFile("/proc/sys/kernel/random/boot_id", "utf8")).trim();
    return {
      path: `/proc/${process.pid}/fd/${opened.fd}`,
      identity: `${bootId}/${(await opened.stat()).ino}/${await processStartTime(path)}`,
      [Symbol.asyncDispose]: () => opened.close(),
    };
  } catch (error) {
    await handle?.close();
    if (["ENOENT", "ESRCH", "EACCES", "ENXIO"].includes((error as NodeJS.ErrnoException).code ?? "")) return undefined;
    throw error;
  }
}

async function processStartTime(path: string): Promise<string> {
  const pid = /^\/proc\/(\d+)\/ns\//.exec(path)?.[1];
  if (pid === undefined) return "";
  const stat = await readFile(`/proc/${pid}/stat`, "utf8");
  return stat.slice(stat.lastIndexOf(")") + 2).split(" ")[19] ?? "";
}

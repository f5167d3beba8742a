// Finds the programs that distributions install in different places.
import { join } from "node:path";
import type { WithPlatform } from "@triarch/platform";

/** The directories used by Debian, the Red Hat family, and the plugins' own releases. */
export const cniPluginDirs = ["/usr/lib/cni", "/usr/libexec/cni", "/opt/cni/bin"] as const;
const busyboxPaths = ["/bin/busybox", "/usr/sbin/busybox", "/usr/bin/busybox-static", "/bin/busybox.static"];

/** The first folder that has the bridge plugin, else the first candidate. */
export function findCniPluginDir({
  platform,
  candidates = cniPluginDirs,
}: WithPlatform & { readonly candidates?: readonly [string, ...string[]] | undefined }): string {
  return candidates.find((folder) => platform.files.existsSync(join(folder, "bridge"))) ?? candidates[0];
}

/** A busybox that runs without libraries. Debian's dynamic and static packages use the same path. */
export async function findStaticBusybox({
  platform,
  candidates = busyboxPaths,
}: WithPlatform & { readonly candidates?: readonly string[] | undefined }): Promise<string | undefined> {
  for (const path of candidates) {
    const content = await platform.files.readFile(path).catch(() => undefined);
    if (content !== undefined && isStaticElf(content)) return path;
  }
  return undefined;
}

/** Whether it is a 64-bit little-endian ELF program that names no loader (PT_INTERP). */
function isStaticElf(file: Buffer): boolean {
  const interpreterType = 3;
  if (file.length < 64 || file.toString("latin1", 0, 6) !== "\x7fELF\x02\x01") return false;
  const tableOffset = Number(file.readBigUInt64LE(32));
  const entryBytes = file.readUInt16LE(54);
  const offsets = Array.from({ length: file.readUInt16LE(56) }, (_, i) => tableOffset + i * entryBytes);
  return offsets.every((offset) => offset + 4 <= file.length && file.readUInt32LE(offset) !== interpreterType);
}

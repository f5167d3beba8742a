// With the systemd cgroup driver each container is a scope, and a shutdown sends SIGTERM to every process of every scope at
// once. A drop-in makes systemd wait until a service has stopped, so that the service can stop its containers properly.
import type { Platform } from "@triarch/platform";
import { hostNames } from "./host-names.ts";
import { keepFile, removeKeptFile } from "./kept-file.ts";

/** For the service that this process belongs to, if any. It applies to containers that start later, until the next boot. */
export async function stopScopesAfterOwnService(platform: Platform): Promise<void> {
  const service = await enclosingService(platform);
  if (service === undefined) return;
  for (const file of hostNames.scopeDropIns) await keepFile(platform, file, `[Unit]\nBefore=${service}\n`);
}

export async function enclosingService({ files }: Platform): Promise<string | undefined> {
  const cgroups = await files.readFile("/proc/self/cgroup", "utf8").catch(() => "");
  return /^\d+:(?:name=systemd)?:.*\/([^/\n]+\.service)$/m.exec(cgroups)?.[1];
}

export async function removeScopeOrder(platform: Platform): Promise<void> {
  for (const file of hostNames.scopeDropIns) await removeKeptFile(platform, file);
}

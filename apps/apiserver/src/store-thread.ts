// The entry point of the store thread: a member of the store, with the backup controller beside it (ADR 16).
import { backupExtension } from "@triarch/backups";
import { runStoreThread } from "@triarch/kube-apiserver";
import { runIfThread, type Platform } from "@triarch/platform";
import { manageThreadMemory } from "@triarch/telemetry";

export function main(platform: Platform): Promise<void> {
  return runStoreThread(platform, (tuning, telemetry) => backupExtension(platform, tuning, telemetry));
}

await runIfThread((platform) => {
  manageThreadMemory();
  return main(platform);
});

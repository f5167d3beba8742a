// Starts a member with the backup controller, as an API server's store thread does.
import { backupExtension, type BackupSettings } from "@triarch/backups";
import { systemPlatform as platform } from "@triarch/platform";
import { startStoreMember, type MemberOptions, type RunningStore } from "../src/index.ts";

export interface StoreOptions extends Omit<MemberOptions, "startExtension">, BackupSettings {}

export function startStore(options: StoreOptions): Promise<RunningStore> {
  return startStoreMember(platform, { ...options, startExtension: backupExtension(platform, options, options) });
}

// The entry point of the process that moves the files of volumes between an API server and the backups.
import { runVolumeGateway } from "@triarch/backups";
import { systemPlatform, type Platform } from "@triarch/platform";
import { manageThreadMemory } from "@triarch/telemetry";

export function main(platform: Platform): Promise<void> {
  manageThreadMemory();
  return runVolumeGateway(platform);
}

if (import.meta.main) await main(systemPlatform);

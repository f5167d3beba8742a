// The entry point of the process that moves the files of volumes between an API server and the backups.
import { runVolumeGateway } from "@triarch/backups";
import { systemPlatform } from "@triarch/platform";

await runVolumeGateway(systemPlatform);

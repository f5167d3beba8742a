// The console's command line, and the flags that make another command reach the same cluster and backups.
import type { ClusterTarget } from "@triarch/cluster-api";
import type { CommandContext } from "@triarch/console-model";
import type { BackupOptions, BackupSource } from "./backup-source.ts";

export interface ConsoleSettings {
  readonly target: ClusterTarget;
  /** The target's own, or the one in its data directory. */
  readonly kubeconfig: string;
  readonly backups: BackupOptions;
}

export function commandContextOf(settings: ConsoleSettings, source?: BackupSource): CommandContext {
  const { target, kubeconfig } = settings;
  const { keyFile, s3Endpoint, s3Region, s3CredentialsFile, s3CaFile, s3Addressing } =
    source?.options ?? settings.backups;
  const sourceFlags = {
    "--key-file": keyFile,
    "--s3-endpoint": s3Endpoint,
    "--s3-region": s3Region,
    "--s3-credentials-file": s3CredentialsFile,
    "--s3-ca-file": s3CaFile,
    "--s3-addressing": s3Addressing,
  };
  return {
    triarchFlags: target.kubeconfig === undefined ? ["--data-dir", target.dataDir] : ["--kubeconfig", kubeconfig],
    kubectlFlags: ["--kubeconfig", kubeconfig],
    sourceFlags: Object.entries(sourceFlags).flatMap(([flag, value]) => (value === undefined ? [] : [flag, value])),
    keyFile,
    backups: source && { location: source.location },
  };
}

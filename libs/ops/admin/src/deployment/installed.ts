// A cluster of `triarch server` and `triarch agent`, reached through its supervisors' ports.
import type { ClusterConnection } from "@triarch/cluster-api";
import type { BackupPolicy } from "@triarch/backups";
import { callPeer, type FilesMessage } from "@triarch/host";
import { typedSettings } from "@triarch/plans";
import { messageOf, OperationError } from "@triarch/reporting";
import { readServerReports } from "../cluster/reports.ts";
import { awaitRevocation } from "./revocation-reach.ts";
import type { Deployment } from "./deployment.ts";

const uploadTimeoutMs = 10_000;

export function installedDeployment(cluster: ClusterConnection): Deployment {
  return {
    supervisors: cluster.servers,
    preparesForLoss: true,
    defaultPolicy: () => policyOfSettings(cluster),
    readReports: () => readServerReports(cluster),
    requireSupported: () => undefined,
    fetchSharedFile: (digest) => fetchSharedFile(cluster, digest),
    uploadSharedFile: (content) => uploadSharedFile(cluster, content),
    awaitRevocation: (serials) => awaitRevocation(cluster, serials),
  };
}

function policyOfSettings({ settings, snapshotsDir }: ClusterConnection): BackupPolicy | undefined {
  const { snapshotIntervalMs: intervalMs, snapshotRetention: keepCount } = typedSettings(settings);
  if (intervalMs === 0) return undefined;
  return { intervalMs, directory: snapshotsDir, usesDataDirectory: true, keepCount, compress: true };
}

async function fetchSharedFile(
  { platform, servers, adminTls }: ClusterConnection,
  digest: string,
): Promise<Uint8Array | undefined> {
  const tls = await adminTls();
  const requests = servers.map(({ apiUrl }) => callPeer<FilesMessage>(apiUrl, tls, "files", { digest }, { platform }));
  return Promise.any(requests).then(
    ({ content = "" }) => Buffer.from(content, "base64"),
    () => undefined,
  );
}

/** A server that is down fetches the file from another one later. */
async function uploadSharedFile(
  { platform, servers, adminTls }: ClusterConnection,
  content: Uint8Array,
): Promise<void> {
  const [tls, body] = [await adminTls(), { content: Buffer.from(content).toString("base64") }];
  const results = await Promise.allSettled(
    servers.map(({ apiUrl }) => callPeer(apiUrl, tls, "files", body, { timeoutMs: uploadTimeoutMs, platform })),
  );
  const failures = results.flatMap((result) => (result.status === "rejected" ? [messageOf(result.reason)] : []));
  if (failures.length < servers.length) return;
  throw new OperationError("unavailable", `no server took the file: ${failures.join("; ")}`, {
    remedy: "see `triarch status`; nothing was changed",
  });
}

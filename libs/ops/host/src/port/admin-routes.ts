// What an administrator's commands need from a server when they run on another machine. Neither route needs a quorum.
import type { IncomingMessage } from "node:http";
import type { TLSSocket } from "node:tls";
import type { AccessGrant } from "@triarch/cluster-api";
import { listDirectory } from "@triarch/backups";
import { requireKeyPair } from "@triarch/host-files";
import { settingList } from "@triarch/plans";
import { messageOf } from "@triarch/reporting";
import { dayMs, parseCsr, signCsr } from "@triarch/pki";
import { HttpFailure } from "@triarch/supervisor";
import type { PortRoutesOptions } from "./port-routes.ts";
import { readSigningRequest, readSnapshotsRequest } from "./request-bodies.ts";
import { callerFields, callerOf, requireAdministrator } from "./supervisor-port.ts";

/** POST /v1/snapshots lists the snapshots and segments in the request's `directory`, by default in the server's own. */
export interface SnapshotsResponse {
  readonly directory: string;
  readonly files: readonly { readonly name: string; readonly sizeBytes: number }[];
}

const bodyBytesMax = 16 * 1024;
/** Outlasts `triarch drill run all`. */
const grantLifetimeMs = 2 * 3_600_000;

export async function handleAdminRoute(
  request: IncomingMessage,
  options: PortRoutesOptions,
): Promise<AccessGrant | SnapshotsResponse> {
  requireAdministrator(request, "remote commands");
  if (request.url === "/v1/access") return grantAccess(request, options);
  const { paths, platform } = options.host;
  const { directory = paths.snapshots } = await readSnapshotsRequest(request, bodyBytesMax);
  return { directory, files: await listDirectory(directory, { platform }) };
}

/** The names in the request are ignored, and the certificate does not outlive the caller's own. */
async function grantAccess(
  request: IncomingMessage,
  { host, supervised, logger }: PortRoutesOptions,
): Promise<AccessGrant> {
  const { csrPem } = await readSigningRequest(request, bodyBytesMax);
  await parseCsr(csrPem).catch((error: unknown) => {
    throw new HttpFailure(400, messageOf(error));
  });
  const nowMs = host.platform.clock.nowMs();
  const remainingMs = Date.parse((request.socket as TLSSocket).getPeerCertificate().valid_to) - nowMs;
  const validityDays = Math.max(1_000, Math.min(grantLifetimeMs, remainingMs)) / dayMs;
  const ca = await requireKeyPair(host.paths, "etcd-ca", { platform: host.platform });
  // With the caller's serial number as its OU, it is revoked together with the caller's.
  const organizationalUnits = [callerOf(request)?.serialNumber ?? ""];
  const certificatePem = await signCsr(ca, csrPem, {
    commonName: "root",
    organizationalUnits,
    usages: ["client"],
    nowMs,
    validityDays,
  });
  logger.info(
    { audit: true, ...callerFields(request) },
    `granted store access to ${JSON.stringify(callerOf(request)?.commonName)} from ${request.socket.remoteAddress}`,
  );
  const { clusterId, servers, settings } = host.spec;
  return {
    clusterId,
    runtime: host.topology.runtime,
    servers,
    settings,
    snapshotsDir: host.paths.snapshots,
    etcdCaPem: ca.certificatePem,
    certificatePem,
    encryptionDigest: settingList(await supervised().files.shared(settings), "encryption-provider-config")[0],
  };
}

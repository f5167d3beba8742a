// The routes of a server's port that deal with keys and with the ledger of certificates. None needs a quorum.
import type { IncomingMessage } from "node:http";
import type { TLSSocket } from "node:tls";
import { ageEncrypter } from "@triarch/backups";
import { isRecoveryKey, readKeyring, requireKeyPair, writeKeyring } from "@triarch/host-files";
import { withRecoveryKey, type RecoveryKey } from "@triarch/plans";
import { messageOf } from "@triarch/reporting";
import {
  addToLedger,
  dayMs,
  ledgerEntryOf,
  mergeLedgers,
  parseCsr,
  parseLedgerEntries,
  readLedger,
  revokedSerials,
  signCsr,
  type LedgerEntry,
} from "@triarch/pki";
import { HttpFailure, readJson } from "@triarch/supervisor";
import { readRevoked, revokedDigest } from "../keys/revoked-list.ts";
import type { AgentReceipt } from "../peers/agent-receipts.ts";
import type { PortRoutesOptions } from "./port-routes.ts";
import { callerFields, callerOf, describeCaller, isAdministrator, requireAdministrator } from "./supervisor-port.ts";

/** The response to POST /v1/renew, whose request is `{ csrPem }`. */
export interface Renewal {
  readonly caPem: string;
  readonly certificatePem: string;
}

/** The response to POST /v1/certificates. */
export interface LedgerResponse {
  readonly ledger: readonly LedgerEntry[];
  /** This server's ports have been given the ledger's revocations. */
  readonly isInstalled: boolean;
  /** The agents that have called this server. */
  readonly agents: readonly AgentReceipt[];
}

const csrBytesMax = 16 * 1024;
/** Bounds what the holder of one kubeconfig can add to the ledger. */
const renewalsMax = 32;

export async function handleKeyRoute(request: IncomingMessage, options: PortRoutesOptions): Promise<unknown> {
  if (request.url === "/v1/renew") return renew(request, options);
  requireAdministrator(request, "keys and certificates");
  if (request.url === "/v1/secrets-keys") {
    options.logger.info(
      { audit: true, ...callerFields(request) },
      `sent the keys of Secrets to ${describeCaller(request)}`,
    );
    return (await readKeyring(options.host.paths.pki, { platform: options.host.platform })).secrets;
  }
  const body = await readJson(request);
  if (request.url === "/v1/recovery-key") return exchangeRecoveryKey(body, callerOf(request)?.commonName, options);
  return request.url === "/v1/keys" ? exchangeKeys(request, body, options) : exchangeLedger(body, options);
}

async function exchangeKeys(
  request: IncomingMessage,
  body: unknown,
  { supervised, logger }: PortRoutesOptions,
): Promise<unknown> {
  try {
    return await supervised().reconciler.exchangeKeys(body, request.socket.remoteAddress ?? "");
  } catch (error) {
    logger.warn(
      { audit: true, ...callerFields(request), error },
      `sent no keys to ${describeCaller(request)}: ${messageOf(error)}`,
    );
    throw error;
  }
}

/** POST /v1/recovery-key takes `key` if it is newer than this server's, and returns the one in effect. */
async function exchangeRecoveryKey(
  body: unknown,
  user: string | undefined,
  { host, supervised, logger }: PortRoutesOptions,
): Promise<{ readonly key: RecoveryKey | undefined }> {
  const { pki } = host.paths;
  const { key: offered } = Object(body) as { readonly key?: unknown };
  if (offered !== undefined) {
    if (!isRecoveryKey(offered)) throw new HttpFailure(400, "the recovery key is invalid");
    await ageEncrypter([offered.recipient]).catch((error: unknown) => {
      throw new HttpFailure(400, messageOf(error));
    });
    await supervised().reconciler.change(async () =>
      writeKeyring(pki, withRecoveryKey(await readKeyring(pki, { platform: host.platform }), offered), {
        platform: host.platform,
      }),
    );
    logger.info(
      { audit: true, user, recipient: offered.recipient },
      `${user} exported the recovery key ${offered.recipient}`,
    );
  }
  const { recovery: key } = await readKeyring(pki, { platform: host.platform });
  if (offered === undefined && key?.identity !== undefined)
    logger.info({ audit: true, user }, `${user} read the private recovery key`);
  return { key };
}

/** POST /v1/certificates adds `entries` to the ledger, and returns all of it. */
async function exchangeLedger(
  body: unknown,
  { host, supervised, receipts }: PortRoutesOptions,
): Promise<LedgerResponse> {
  const { entries = [] } = Object(body) as { readonly entries?: unknown };
  let added: readonly LedgerEntry[];
  try {
    added = parseLedgerEntries(entries);
  } catch (error) {
    throw new HttpFailure(400, messageOf(error));
  }
  const nowMs = host.platform.clock.nowMs();
  const own = await readLedger(host.paths.pki, nowMs, { platform: host.platform });
  const ledger = mergeLedgers([own, added], nowMs);
  // An addition begins a pass, so two servers that took every one would keep each other busy.
  if (JSON.stringify(ledger) !== JSON.stringify(own)) {
    await addToLedger(host.paths.pki, added, { platform: host.platform });
    supervised().reconciler.wake();
  }
  const digest = revokedDigest(revokedSerials(ledger));
  const isInstalled = digest === revokedDigest(await readRevoked(host.platform, host.paths.pki));
  return { ledger, isInstalled, agents: receipts.against(digest) };
}

/** The new certificate has the caller's names and expiry, and is revoked with the caller's. */
async function renew(request: IncomingMessage, { host, supervised, logger }: PortRoutesOptions): Promise<Renewal> {
  const caller = callerOf(request);
  const nowMs = host.platform.clock.nowMs();
  const ledger = await readLedger(host.paths.pki, nowMs, { platform: host.platform });
  const own = ledger.find(({ id }) => id === caller?.serialNumber);
  if (caller === undefined || !(isAdministrator(request) || (own !== undefined && own.server === undefined)))
    throw new HttpFailure(
      403,
      "only a certificate from `triarch kubeconfig` can be renewed",
      "get a new kubeconfig from an administrator",
    );
  const expiresAtMs = Date.parse((request.socket as TLSSocket).getPeerCertificate().valid_to);
  const renews = own?.renews ?? caller.serialNumber;
  if (ledger.filter((entry) => entry.renews === renews).length >= renewalsMax)
    throw new HttpFailure(
      429,
      `this kubeconfig has been renewed ${renewalsMax} times`,
      "get a new one from an administrator",
    );
  const { csrPem } = await (await import("./request-bodies.ts")).readSigningRequest(request, csrBytesMax);
  await parseCsr(csrPem).catch((error: unknown) => {
    throw new HttpFailure(400, messageOf(error));
  });
  const ca = await requireKeyPair(host.paths, "ca", { platform: host.platform });
  const { commonName, organizations } = caller;
  const validityDays = Math.max(1_000, expiresAtMs - nowMs) / dayMs;
  const certificatePem = await signCsr(ca, csrPem, {
    commonName,
    organizations,
    usages: ["client"],
    nowMs,
    validityDays,
  });
  await addToLedger(host.paths.pki, [{ ...ledgerEntryOf(certificatePem, ca.certificatePem), renews }], {
    platform: host.platform,
  });
  supervised().reconciler.wake();
  logger.info({ audit: true, ...callerFields(request) }, `renewed the kubeconfig of ${describeCaller(request)}`);
  return { caPem: ca.certificatePem, certificatePem };
}

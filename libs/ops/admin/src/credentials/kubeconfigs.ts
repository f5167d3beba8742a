// Lists, revokes and renews the kubeconfigs that a cluster has handed out. None of it needs a quorum.
import type { ClusterConnection } from "@triarch/cluster-api";
import { loadKubeconfig } from "@triarch/client";
import { callPeer, type Renewal } from "@triarch/host";
import { hasFailed, messageOf, OperationError, usageError } from "@triarch/reporting";
import {
  addToLedger,
  createCsr,
  isIssuedBy,
  ledgerEntryOf,
  mergeLedgers,
  newestOfEach,
  publicKeyPin,
  readLedger,
  revokedSerials,
  splitCertificates,
  writePrivateFile,
  type LedgerEntry,
} from "@triarch/pki";
import type { Platform, WithPlatform } from "@triarch/platform";
import { SupervisorClient } from "@triarch/supervisor";
import { type RevocationReach } from "../deployment/revocation-reach.ts";
import { deploymentOf } from "../deployment/deployment.ts";

export interface IssuedKubeconfig {
  readonly serial: string;
  readonly user: string;
  readonly groups: readonly string[];
  /** Set for the kubeconfig in a server's data directory. */
  readonly server: string | undefined;
  readonly issuedAt: string;
  readonly expiresAt: string;
  /** `retired`: its CA has been replaced. */
  readonly state: "valid" | "revoked" | "retired";
}

export interface Revocation extends RevocationReach {
  readonly revoked: readonly IssuedKubeconfig[];
}

export async function listKubeconfigs(cluster: ClusterConnection): Promise<readonly IssuedKubeconfig[]> {
  const ledger = await exchange(cluster, []);
  const trusted = splitCertificates((await cluster.adminTls()).caPem).map(publicKeyPin);
  const revoked = revokedSerials(ledger);
  return newestOfEach(ledger)
    .filter(isKubeconfig)
    .map((entry) =>
      describe(entry, revoked.includes(entry.id) ? "revoked" : trusted.includes(entry.issuerPin) ? "valid" : "retired"),
    );
}

/** @param which a serial number, a kubeconfig file, or a user, all of whose kubeconfigs are revoked */
export async function revokeKubeconfigs(cluster: ClusterConnection, which: string): Promise<Revocation> {
  const ledger = await exchange(cluster, []);
  const serial = which.toLowerCase().replaceAll(":", "");
  // A server's own kubeconfig is revoked only by its serial number or as a file.
  const matching = ledger.filter(
    (entry) => isKubeconfig(entry) && (entry.id === serial || (entry.user === which && entry.server === undefined)),
  );
  const fromFile =
    matching.length === 0 && cluster.platform.files.existsSync(which) ? [await entryOfFile(cluster, which)] : [];
  const entries = [...matching, ...fromFile.map((entry) => ledger.find(({ id }) => id === entry.id) ?? entry)];
  if (entries.length === 0)
    throw new OperationError(
      "notFound",
      `no kubeconfig has the serial number, user or file name ${JSON.stringify(which)}`,
      { remedy: "see `triarch kubeconfig list`" },
    );
  await exchange(
    cluster,
    entries.map((entry) => ({ revokedAtMs: cluster.platform.clock.nowMs(), ...entry })),
  );
  const reach = await deploymentOf(cluster).awaitRevocation(entries.map(({ id }) => id));
  return { revoked: newestOfEach(entries).map((entry) => describe(entry, "revoked")), ...reach };
}

/** Replaces the certificate, the key and the CAs in a kubeconfig. It needs only the kubeconfig, and keeps its expiry. */
export async function renewKubeconfig(file: string, { platform }: WithPlatform): Promise<void> {
  const { servers, tls } = await readClientTls(platform, file);
  const base64 = (pem: string): string => Buffer.from(pem).toString("base64");
  const fields = ["caPem", "certificatePem", "keyPem"] as const;
  const original = await platform.files.readFile(file, "utf8");
  if (!fields.every((field) => original.includes(base64(tls[field]))))
    throw usageError(`${file} does not embed its certificates`, "create another with `triarch kubeconfig`");
  const { csrPem, keyPem } = await createCsr({ commonName: "renewal" });
  const failures: string[] = [];
  for (const apiUrl of servers) {
    try {
      const renewed = {
        ...(await callPeer<Renewal>(apiUrl, tls, "renew", { csrPem }, { timeoutMs: 10_000, platform })),
        keyPem,
      };
      const content = fields.reduce(
        (text, field) => text.replaceAll(base64(tls[field]), base64(renewed[field])),
        original,
      );
      return await writePrivateFile(await platform.files.realpath(file), content, { platform });
    } catch (error) {
      if (!hasFailed(error, "unavailable")) throw error;
      failures.push(error.message);
    }
  }
  throw new OperationError("unavailable", failures.join("; "), {
    remedy: "if its CA has been retired, or the cluster is a local one, create another with `triarch kubeconfig`",
  });
}

/** Adds entries on every server that responds. @returns the union of their ledgers */
async function exchange(cluster: ClusterConnection, entries: readonly LedgerEntry[]): Promise<readonly LedgerEntry[]> {
  const { platform, directory, adminTls } = cluster;
  // This machine's own certificate may be the one that is revoked, so it is read first.
  const tls = await adminTls();
  const others = deploymentOf(cluster).supervisors.filter(
    ({ name }) => directory?.kind !== "server" || name !== directory.spec.name,
  );
  const results = await Promise.allSettled(
    others.map(({ apiUrl }) =>
      callPeer<{ ledger: readonly LedgerEntry[] }>(
        apiUrl,
        tls,
        "certificates",
        { entries },
        { timeoutMs: 5_000, platform },
      ),
    ),
  );
  const ledgers = results.flatMap((result) => (result.status === "fulfilled" ? [result.value.ledger] : []));
  if (directory !== undefined) {
    const supervisor = new SupervisorClient(directory.paths, { platform });
    if (entries.length > 0) await addToLedger(directory.paths.pki, entries, { platform });
    if (entries.length > 0 && (await supervisor.status()) !== undefined) await supervisor.refresh({ rotate: false });
    ledgers.push(await readLedger(directory.paths.pki, platform.clock.nowMs(), { platform }));
  }
  if (ledgers.length === 0) {
    const failures = results.flatMap((result) => (result.status === "rejected" ? [messageOf(result.reason)] : []));
    throw new OperationError("unavailable", failures.join("; "), { remedy: "see `triarch status`" });
  }
  return mergeLedgers(ledgers, platform.clock.nowMs());
}

/** For a kubeconfig that is older than the ledger. */
async function entryOfFile(cluster: ClusterConnection, file: string): Promise<LedgerEntry> {
  const { certificatePem } = (await readClientTls(cluster.platform, file)).tls;
  const issuer = splitCertificates((await cluster.adminTls()).caPem).find((pem) =>
    isIssuedBy(certificatePem, { certificatePem: pem }),
  );
  if (issuer !== undefined) return ledgerEntryOf(certificatePem, issuer);
  throw new OperationError("wrongCluster", `the certificate in ${file} is not from a CA that this cluster trusts`, {
    remedy: "it gives no access to this cluster",
  });
}

async function readClientTls(platform: Platform, file: string) {
  const {
    servers,
    caPem,
    clientCertificatePem: certificatePem,
    clientKeyPem: keyPem,
  } = await loadKubeconfig(file, { platform }).catch((cause: unknown) => {
    throw new OperationError("unreadable", `cannot use ${file}: ${messageOf(cause)}`, { cause });
  });
  if (caPem === undefined || certificatePem === undefined || keyPem === undefined)
    throw usageError(`${file} lacks a client certificate or the cluster's CA`, "name a file from `triarch kubeconfig`");
  return { servers, tls: { caPem, certificatePem, keyPem } };
}

function isKubeconfig({ server, groups }: LedgerEntry): boolean {
  return server === undefined || groups.includes("system:masters");
}

function describe(
  { id, user, groups, server, issuedAtMs, expiresAtMs }: LedgerEntry,
  state: IssuedKubeconfig["state"],
): IssuedKubeconfig {
  return {
    serial: id,
    user,
    groups,
    server: server?.name,
    issuedAt: new Date(issuedAtMs).toISOString(),
    expiresAt: new Date(expiresAtMs).toISOString(),
    state,
  };
}

// Ends the certificates of the machines that a cluster has moved from. Those of its users stay valid.
import { join } from "node:path";
import { isComponent } from "@triarch/auth";
import type { Settings } from "@triarch/plans";
import { certificateInfo, isIssuedBy, type LedgerEntry, ledgerEntryOf, splitCertificates } from "@triarch/pki";
import type { Platform } from "@triarch/platform";

/** New certificates are backdated by five minutes, and the servers' clocks may differ. */
const marginMs = 10 * 60_000;

/** For the API, which then rejects those of every old machine. */
export function withoutOldComponents(nowMs: number): Settings {
  return { "component-certificates-since": new Date(nowMs - marginMs).toISOString() };
}

/**
 * Revokes the components' client certificates in the old server's folder, at every port. Some are in `system:masters`.
 * @param caPem the imported CAs
 */
export async function revokedComponents(platform: Platform, folder: string, caPem: string): Promise<LedgerEntry[]> {
  const entries: LedgerEntry[] = [];
  for (const name of (await platform.files.readdir(folder)).filter((file) => file.endsWith(".crt")).toSorted()) {
    const [pem] = splitCertificates(await platform.files.readFile(join(folder, name), "utf8"));
    if (pem === undefined) continue;
    const info = certificateInfo(pem);
    const issuer = splitCertificates(caPem).find((certificatePem) => isIssuedBy(pem, { certificatePem }));
    if (issuer !== undefined && info.usages.includes("client") && isComponent(info))
      entries.push({ ...ledgerEntryOf(pem, issuer), revokedAtMs: platform.clock.nowMs() });
  }
  return entries;
}

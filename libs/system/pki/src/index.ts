export {
  ensureCa,
  ensureCertificate,
  ensureSigningKey,
  keyPairPaths,
  readKeyPair,
  writeKeyPair,
} from "./certificate-files.ts";
export type { KeyPairPaths } from "./certificate-files.ts";
export {
  certificateExpiryMs,
  certificateInfo,
  coversNames,
  isIssuedBy,
  isMatchingPair,
  publicKeyPin,
  serialNumberOf,
  splitCertificates,
  withChain,
} from "./certificate-info.ts";
export {
  createCa,
  createCsr,
  createSigningKey,
  crossSign,
  dayMs,
  issueCertificate,
  mayCrossSign,
  parseCsr,
  renewCa,
  signApprovedCsr,
  signCsr,
} from "./certificates.ts";
export type { CertificateNames, CertificateRequest, CsrInfo, KeyPair } from "./certificates.ts";
export { ensurePrivateDirectory, readOptionalFile, writePrivateFile } from "./private-files.ts";
export { readPolledFile } from "./polled-files.ts";
export { watchFiles, watchKeyPair } from "./watch-files.ts";
export type { FileWatcher } from "./watch-files.ts";
export { followSecureContext, trustEveryCa } from "./secure-context.ts";
export { clientCertificateOf, ClientGuard, hasExpired, revokedFileBeside } from "./client-guard.ts";
export type { ClientCertificate } from "./client-guard.ts";
export {
  addToLedger,
  decodeLedger,
  encodeLedger,
  foldLedger,
  ledgerEntryOf,
  newestOfEach,
  usableKubeconfigs,
  ledgerPaths,
  mergeLedgers,
  parseLedgerEntries,
  readLedger,
  revokedSerials,
} from "./ledger.ts";
export type { LedgerEntry } from "./ledger.ts";
export { chainOf, successorOf } from "./succession.ts";
export type { Succession } from "./succession.ts";
export { followTlsFiles, type TlsFiles } from "./tls-files.ts";
export { createStubRequest, type StubRequest } from "./stub-request.ts";

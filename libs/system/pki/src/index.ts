export * from "./internal.ts";
// These take the place of the exports of the same names above.
export {
  addToLedger,
  ClientGuard,
  ensureCa,
  ensureCertificate,
  ensurePrivateDirectory,
  ensureSigningKey,
  foldLedger,
  readKeyPair,
  readLedger,
  readOptionalFile,
  watchFiles,
  watchKeyPair,
  writeKeyPair,
  writePrivateFile,
} from "./compat/platform.ts";

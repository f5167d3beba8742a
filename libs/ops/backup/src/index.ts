export * from "./internal.ts";
// These take the place of the exports of the same names above.
export {
  ageDecrypter,
  bundleArchive,
  chunksOf,
  commitReplacement,
  encrypterOf,
  finishReplacement,
  keptFolders,
  largeTemporaryDirectory,
  openS3Folder,
  protectionId,
  protectionOf,
  readBundle,
  readSnapshotKey,
  recipientsOf,
  syncPath,
  unpackSnapshot,
  writeChunks,
} from "./compat/platform.ts";

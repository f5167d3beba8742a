export { ageEncrypter, generateAgeKey, recipientsOf } from "./age.ts";
export { bundleArchive, type Attachments } from "./archives.ts";
export { BackupError } from "./errors.ts";
export { gzipped, syncPath, writeChunks, type Chunks, type WriteLimits } from "./files.ts";
export { openS3Folder } from "./open-s3.ts";
export {
  commitReplacement,
  finishReplacement,
  keptFolders,
  replacementPaths,
  type Replacement,
} from "./replacement.ts";
export type { S3Folder } from "./s3-folder.ts";
export { isS3Url, parseS3Location, type S3Location } from "./s3-location.ts";
export { chunksOf, unpackSnapshot, type UnpackedSnapshot, type UnpackOptions } from "./unpack.ts";

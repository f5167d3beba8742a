export * from "./internal.ts";
// These take the place of the exports of the same names above.
export {
  BackupController,
  bucketArchive,
  directoryArchive,
  listDirectory,
  PointWriter,
  readChanges,
  savedSnapshots,
} from "./compat/platform.ts";

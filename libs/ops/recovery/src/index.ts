export * from "./internal.ts";
// These take the place of the exports of the same names above.
export {
  collectAttachments,
  freeBasePort,
  objectHistory,
  openArchive,
  openObjects,
  openSnapshot,
  recoverCluster,
  repairStore,
  restoreCluster,
  restoreNamespace,
  s3Location,
  s3Object,
  startMasters,
  systemNow,
} from "./compat/platform.ts";

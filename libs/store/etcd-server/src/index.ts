export * from "./internal.ts";
export * from "./compat/backups.ts";
// These take the place of the exports of the same names above.
export {
  copyDatabase,
  openSnapshotSource,
  parseAuthToken,
  restoreIntoDataDir,
  salvageMember,
  unsealFile,
} from "./compat/platform.ts";

export * from "./internal.ts";
// These take the place of the exports of the same names above.
export { LevelStore, lockLevelDirectory, openLevelStore, truncateAtLogHole } from "./compat/platform.ts";

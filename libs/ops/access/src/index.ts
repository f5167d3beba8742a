export * from "./internal.ts";
// These take the place of the exports of the same names above.
export {
  connectWith,
  isApiReady,
  MemberAccess,
  openAdminAccess,
  openCluster,
  releaseLease,
} from "./compat/platform.ts";

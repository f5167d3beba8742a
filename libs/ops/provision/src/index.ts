export * from "./internal.ts";
// These take the place of the exports of the same names above.
export {
  addLocalMember,
  importImage,
  removeLocalMember,
  replaceLocalMember,
  requestExample,
  runLocalSupervisor,
  startBalancer,
  startLocalCluster,
  takeDown,
} from "./compat/platform.ts";

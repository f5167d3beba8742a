export {
  readConfig,
  readServerFlags,
  serveApi,
  startServer,
  validateSettingFile,
  writeStandaloneKubeconfig,
} from "./on-demand.ts";
export type { ServerOptions, RunningApiServer } from "./server/server.ts";
export type { StandaloneOptions } from "./server/standalone.ts";
export { KubeFlags } from "./kube-flags/flags.ts";
export type { FaultableWrite, FaultSource, WriteFault } from "./request/fault-source.ts";
export { adminToken, standaloneFiles, standaloneServer } from "./server/standalone.ts";
export { runStoreThread } from "./server/store-thread.ts";
export type { ListenAddress } from "./transport/listeners.ts";
export { UsageError } from "./usage-error.ts";

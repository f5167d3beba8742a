export * from "./internal.ts";
export * from "./compat/moved.ts";
export * from "./compat/say.ts";
// These take the place of the exports of the same names above.
export {
  callPeer,
  callServer,
  checkDiskLatency,
  checkDockerEngine,
  checkModules,
  checkPorts,
  checkSurroundings,
  checkSystem,
  cleanUpNodes,
  discoverCa,
  hostOptions,
  InstalledHost,
  outlineOf,
  probeVirtualIp,
  readConfigFile,
  Reconciler,
  runProbes,
  startUnit,
  supervise,
  withDetectedRuntime,
  systemctl,
} from "./compat/platform.ts";

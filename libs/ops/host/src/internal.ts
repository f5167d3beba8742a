export { discoverCa } from "./join/join-client.ts";
export { parseCredentials, parseCsrs, parseJoinRequest } from "./join/requests.ts";
export { checkAccidentalMove } from "./machine/accidental-move.ts";
export { advisory, check, requirePassed, type Check } from "./machine/check.ts";
export { checkModules, checkPorts, checkSystem } from "./machine/checks.ts";
export { withDetectedRuntime } from "./machine/cri-checks.ts";
export { checkDiskLatency, checkSurroundings } from "./machine/environment-checks.ts";
export { checkNodeFailover } from "./machine/failover-checks.ts";
export { inboundPorts } from "./machine/firewall-checks.ts";
export { checkPodPaths, probePods } from "./machine/pod-probes.ts";
export { type ProbeResults } from "./machine/probe-results.ts";
export { awaitProxy, checkProxy, isProxy } from "./machine/proxy-health.ts";
export { startUnit, systemctlOn } from "./machine/systemd-start.ts";
export { checkDockerEngine } from "./machine/worker-checks.ts";
export { cleanUpNodes } from "./machine/clean-up.ts";
export { type Machine } from "./machine/machine.ts";
export {
  guardUnitName,
  systemdUnit,
  systemUnitDir,
  unitCacheFolder,
  unitEnvironmentFile,
  unitName,
} from "./machine/systemd-unit.ts";
export { currentReadyCondition, isInRun, isPodReadyInRun, type RunPeriod } from "./machine/this-run.ts";
export { callPeer, type FilesMessage, type PeersResponse } from "./peers/peer-client.ts";
export { downloadBytes, downloadPath, runProbes, type Probe, type ProbesResponse } from "./peers/probes.ts";
export { requireSafeKeyChange } from "./reconcile/key-change.ts";
export { Reconciler } from "./reconcile/reconciler.ts";
export { supervise, type Supervised } from "./reconcile/supervise.ts";
export { type SnapshotsResponse } from "./run/admin-routes.ts";
export { enrollHost, outlineOf } from "./run/enroll.ts";
export {
  hostOptions,
  isMasterConfig,
  parseServerUrl,
  readConfigFile,
  type HostFlags,
  type HostOptions,
} from "./run/host-options.ts";
export { InstalledHost } from "./run/installed-host.ts";
export { quorumRisk } from "./peers/quorum-risk.ts";
export { requireSameCluster } from "./run/same-cluster.ts";
export { serveHost } from "./run/serve-host.ts";
export { probeVirtualIp } from "./peers/virtual-ip-probe.ts";
export { callServer } from "./join/join-client.ts";
export { type LedgerResponse, type Renewal } from "./run/key-routes.ts";
export { recoveryKeyNotice } from "./keys/recovery-key-notice.ts";
export { reportRemovedPods } from "./peers/stop-report.ts";

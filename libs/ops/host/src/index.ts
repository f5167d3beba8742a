export { discoverCa } from "./join/join-client.ts";
export { parseCredentials, parseCsrs, parseJoinRequest } from "./join/requests.ts";
export { checkAccidentalMove } from "./migrations/accidental-move.ts";
export { advisory, check, requirePassed, type Check } from "./checks/check.ts";
export { checkVolumeSupport } from "./checks/volume-checks.ts";
export { checkModules, checkPorts, checkSystem } from "./checks/checks.ts";
export { withDetectedRuntime } from "./checks/cri-checks.ts";
export { checkDiskLatency, checkSurroundings } from "./checks/environment-checks.ts";
export { checkNodeFailover } from "./checks/failover-checks.ts";
export { inboundPorts } from "./checks/network/firewall-checks.ts";
export { checkPodPaths, probePods } from "./checks/pod-probes.ts";
export { type ProbeResults } from "./checks/probe-results.ts";
export { awaitProxy, checkProxy, isProxy } from "./checks/proxy-health.ts";
export { startUnit, systemctlOn } from "./systemd/systemd-start.ts";
export { checkDockerEngine } from "./checks/worker-checks.ts";
export { cleanUpNodes } from "./teardown/clean-up.ts";
export {
  guardUnitName,
  systemdUnit,
  systemUnitDir,
  unitCacheFolder,
  unitEnvironmentFile,
  unitName,
} from "./systemd/systemd-unit.ts";
export { currentReadyCondition, isInRun } from "./machine/this-run.ts";
export { callPeer, type FilesMessage, type PeersResponse } from "./peers/peer-client.ts";
export { downloadBytes, downloadPath, runProbes, type Probe, type ProbesResponse } from "./peers/probes.ts";
export { requireSafeKeyChange } from "./reconcile/key-change.ts";
export { Reconciler } from "./reconcile/reconciler.ts";
export { type SnapshotsResponse } from "./port/admin-routes.ts";
export { enrollHost, outlineOf } from "./run/enroll/enroll.ts";
export {
  hostOptions,
  isServerConfig,
  parseServerUrl,
  readConfigFile,
  type HostFlags,
  type HostOptions,
} from "./installed/host-options.ts";
export { InstalledHost } from "./installed/installed-host.ts";
export { quorumRisk } from "./peers/quorum-risk.ts";
export { requireSameCluster } from "./run/enroll/same-cluster.ts";
export { serveHost } from "./run/serve-host.ts";
export { probeVirtualIp } from "./peers/virtual-ip-probe.ts";
export { callServer } from "./join/join-client.ts";
export { type LedgerResponse, type Renewal } from "./port/key-routes.ts";
export { recoveryKeyNotice } from "./keys/recovery-key-notice.ts";
export { reportRemovedPods } from "./peers/stop-report.ts";
export { detectNat } from "./join/join-site.ts";
export { movedBehindRouter } from "./run/enroll/host-address.ts";
export { awaitWireGuard } from "./run/enroll/await-wireguard.ts";
export { ClusterObjects } from "./controllers/cluster-objects.ts";
export { nextDrillWindow } from "./controllers/drills/next-window.ts";
export { countSecretsByKey } from "./controllers/keys/stored-secrets.ts";
export { type ControllerPorts } from "./controllers/ports.ts";
export { startBalancer, type BalancerOptions } from "./local/balancer.ts";
export { exampleStateOf, requestExample } from "./local/example.ts";
export { setUpPlan, tearDownPlan } from "./local/host-network.ts";
export { addLocalMember, removeLocalMember, replaceLocalMember, type LocalCluster } from "./local/local-members.ts";
export { runLocalSupervisor, type LocalPlan } from "./local/local-supervisor.ts";
export { startLocalCluster, type LocalClusterOptions, type RunningCluster } from "./local/start-cluster.ts";
export { takeDown } from "./local/take-down.ts";
export { importImage } from "./local/import-image.ts";
export { kubeconfigForCaller, sudoKubeconfigPath } from "./local/sudo-kubeconfig.ts";
export { notifierSocket } from "./notify/notifier-process.ts";
export { pollPeer } from "./peers/peer-connections.ts";

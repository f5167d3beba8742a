export { certificateStates } from "./credentials/certificate-states.ts";
export {
  certificateLifetimeMs,
  chainFor,
  ensureCredentials,
  kubeconfigText,
  removeCredentialsOf,
  requireKeyPair,
  writeIfChanged,
  writeKubeconfigs,
} from "./credentials/certificates.ts";
export { etcdTls, readTls, type ClientTls } from "./credentials/client-tls.ts";
export {
  apiServerNames,
  identitiesOf,
  kubeconfigOf,
  serverCommonName,
  workerIdentities,
  type Identity,
} from "./credentials/identities.ts";
export { configFileOf, guardOf, hostGuardName, processesOf, type HostProcess } from "./processes/processes.ts";
export {
  isCertificateName,
  isDnsName,
  mergeSettings,
  newClusterSettings,
  parseSettings,
  requireFiles,
  settingsFromFlags,
} from "./settings/parse-settings.ts";
export { digestOf, isDigest, readSettingFile, sharedFileBytesMax, SharedFiles } from "./settings/shared-files.ts";
export { controlPlanePorts } from "./processes/control-plane-ports.ts";
export { requireValidFlags } from "./processes/check-flags.ts";
export { validateSharedSettings } from "./settings/validate-shared.ts";
export { localWireGuardError, mayBeBehindNat, placeOf, tunnelPortOf, usesWireGuard } from "./settings/sites.ts";
export { localVirtualIpError } from "./settings/virtual-ip.ts";
export {
  advertisedApiPort,
  clusterPaths,
  etcdUrlOf,
  hostPorts,
  limits,
  serverInSlot,
  serverPorts,
  networks,
  newClusterSpec,
  peerUrlOf,
  readClusterSpec,
  requireClusterSpec,
  slotOf,
  agentInSlot,
  writeClusterSpec,
  type ClusterPaths,
  type ClusterSpec,
  type ServerSpec,
  type Runtime,
  type AgentSpec,
} from "./specs/cluster-spec.ts";
export { hasNeverStarted, withStoreStates } from "./migrations.ts";
export {
  inspectDataDirectory,
  requireDataDirectory,
  startCommands,
  type DirectoryOf,
  type SupervisedDirectory,
} from "./specs/data-directory.ts";
export { defaultDataDir, defaultDoctorDataDir, defaultHostDataDir, localDataDir } from "./specs/defaults.ts";
export { desiredHostOf, idsOf, withHostChange, withNewIncarnation } from "./specs/desired-host.ts";
export {
  asFirstServer,
  hostPaths,
  newHostDefaults,
  ownEndpoint,
  writeHostSpec,
  type HostPaths,
  type HostSpec,
  type OriginalCluster,
} from "./specs/host-spec.ts";
export { observeStore, setStoreAside, writeStoreTag } from "./specs/store-directory.ts";
export { membershipOf, memberStateOf, noMemberState, storedSettings } from "./specs/stored-state.ts";
export {
  bindAddress,
  busyHealthPorts,
  hasWorker,
  hostTopology,
  isLoopback,
  managesNetwork,
  supervisorPort,
  usableVirtualIpUrl,
  type HostOutline,
} from "./topology/host-topology.ts";
export { localTopology, namespaceName } from "./topology/local-topology.ts";
export { isFree, isListening, requireFreePorts } from "./topology/ports.ts";
export { topologyOf } from "./topology/topology-of.ts";
export {
  containerLogDir,
  criEndpointOf,
  proxyStateDir,
  serviceAddress,
  type Topology,
  type WorkerPlan,
} from "./topology/topology.ts";
export {
  caNames,
  describeBundle,
  fileSettings,
  machineSettings,
  rootCredentials,
  type BundleManifest,
} from "./specs/bundle.ts";
export {
  keyringDigest,
  keyringName,
  isRecoveryKey,
  newSecretsKey,
  parseKeyring,
  publicHalfOf,
  readKeyring,
  readTrust,
  secretsKeysIn,
  secretsKeysName,
  secretsKeysText,
  trustDigest,
  writeKeyring,
} from "./credentials/keyring-files.ts";
export { nodeFailoverMs } from "./settings/node-failover.ts";
export {
  isAddressSetting,
  looksLikeUrl,
  packReceivers,
  parseReceivers,
  type Receiver,
} from "./settings/notify-addresses.ts";
export { isPackedRegistryFile, packRegistryFile, withPackedRegistryFile } from "./settings/private-registry.ts";
export { heldVolumes, linkedVolumeRoots, type HeldVolume } from "./specs/held-volumes.ts";
export { SettingError, type Culprit } from "./settings/setting-error.ts";

// The constants behind the pages on the kubelet, networking and node failover.
import { constantsOf } from "../source-constants.ts";
import { secondMs, states, type Statements } from "../statements.ts";

const flags = constantsOf("apps/kubelet/src/flags.ts");
const kubelet = constantsOf("apps/kubelet/src/kubelet.ts");
const eviction = constantsOf("apps/kubelet/src/resources/housekeeping-flags.ts");
const thresholds = constantsOf("libs/kube/apimachinery/src/kubelet/config-fields.ts");
const userNamespaces = constantsOf("apps/kubelet/src/volumes/user-namespaces.ts");
const watches = constantsOf("apps/kubelet/src/volumes/object-watches.ts");
const refresher = constantsOf("apps/kubelet/src/pods/volume-refresher.ts");
const provider = constantsOf("apps/kubelet/src/images/providers/credential-provider.ts");
const nodeAgent = constantsOf("apps/kubelet/src/node/node-agent.ts");
const docker = constantsOf("libs/node/runtime-docker/src/engine.ts");
const dockerImages = constantsOf("libs/node/runtime-docker/src/images.ts");
const dockerHost = constantsOf("libs/node/runtime-docker/src/restricted-host.ts");
const cri = constantsOf("libs/node/runtime-cri/src/api/connection.ts");
const criImages = constantsOf("libs/node/runtime-cri/src/images.ts");
const logLimits = constantsOf("libs/node/cri/src/log-limits.ts");
const syncHealth = constantsOf("apps/kubelet/src/model/sync-health.ts");
const diskWatch = constantsOf("apps/kubelet/src/model/disk-watch.ts");
const hostSpec = constantsOf("libs/ops/host-files/src/specs/host-spec.ts");
const links = constantsOf("libs/network/cni/src/links.ts");
const paths = constantsOf("libs/network/cni/src/path-verdict.ts");
const screening = constantsOf("libs/network/packet-rules/src/services/screening.ts");
const policies = constantsOf("libs/network/packet-rules/src/policies/budget.ts");
const zone = constantsOf("libs/network/dns/src/cluster-zone.ts");
const forwarder = constantsOf("libs/network/dns/src/forwarder.ts");
const forwarding = constantsOf("libs/network/dns/src/forwarding-config.ts");
const dnsServer = constantsOf("libs/network/dns/src/server.ts");
const syncLoop = constantsOf("apps/kube-proxy/src/sync-loop.ts");
const hostRepairs = constantsOf("apps/kubelet/src/host-repairs.ts");
const lostConnections = constantsOf("apps/kube-proxy/src/reachability/connection-reset.ts");
const resets = constantsOf("apps/kube-proxy/src/tcp-reset.ts");
const ports = constantsOf("libs/kube/apimachinery/src/net/ports.ts");
const announcer = constantsOf("apps/kube-proxy/src/announcer.ts");
const dnsService = constantsOf("apps/controller-manager/src/controllers/dns-service.ts");
const scraper = constantsOf("libs/control/apiserver/src/resource-metrics/scraper.ts");
const guard = constantsOf("libs/control/failover/src/timing.ts");
const tokens = constantsOf("apps/kubelet/src/containers/config-source.ts");
const podAddresses = constantsOf("apps/kubelet/src/pods/pod-addresses.ts");
const podManager = constantsOf("apps/kubelet/src/pods/pod-manager.ts");
const isolatedFiles = constantsOf("apps/kubelet/src/volumes/isolation/isolated-files.ts");
const claimPlugin = constantsOf("apps/kubelet/src/devices/claims/driver-plugin.ts");
const deviceHealth = constantsOf("apps/kubelet/src/devices/claims/device-health.ts");
const sliceWiper = constantsOf("apps/kubelet/src/devices/claims/slice-wiper.ts");
const runtimeClasses = constantsOf("apps/controller-manager/src/controllers/runtime-classes.ts");

const pause = constantsOf("libs/node/volumes/src/points/pause.ts");
const pointListings = constantsOf("libs/node/volumes/src/points/listings.ts");
const pointRetention = constantsOf("libs/node/volumes/src/points/retention.ts");
const backupPlan = constantsOf("apps/kubelet/src/copies/backup-plan.ts");
const pools = constantsOf("apps/kubelet/src/volumes/volume-pools.ts");
const pool = constantsOf("libs/node/volumes/src/pool/pool.ts");

export const nodes: Statements = {
  "reference/storage.md": [
    states`and ${pool.number("roomBytesMin")} of room`,
    states`threshold and ${pools.number("marginBytes")} free`,
    states`is taken ${backupPlan.number("firstDelayMs")} after`,
    states`newest ${pointRetention.number("recentCount")} points`,
    states`for at most ${pause.number("pauseMsMax")}.`,
    states`more than ${pointListings.number("entriesMax")} files`,
  ],
  "reference/kubelet.md": [
    states`open files | up to ${dockerHost.number("openFilesWanted")}`,
    states`${sliceWiper.number("defaultWipeDelayMs")} without a driver's plugin`,
    states`up to ${runtimeClasses.number("handlersPerNodeMax")} from a node, and creates up to ${runtimeClasses.number("createdClassesMax")}`,
    states`you have ${runtimeClasses.number("replacementGraceMs")} to create another`,
    states`max-pods | ${flags.text("--max-pods")} |`,
    states`eviction-hard | ${thresholds.text("defaultEvictionThresholds")} |`,
    states`transition-period | ${kubelet.number("defaultPressureTransitionMs")}`,
    states`housekeeping-interval | ${kubelet.number("defaultHousekeepingMs")}`,
    states`runtime-request-timeout | ${docker.number("callTimeoutMs")}`,
    states`runtime-request-timeout | ${cri.number("defaultTimeoutMs")}`,
    states`gets ${userNamespaces.number("length")} host ids, from ${userNamespaces.number("firstHostId")}`,
    states`beyond ${watches.number("watchesMax")} objects on a node, every ${refresher.number("refreshMs")}`,
    states`progress for ${dockerImages.number("pullStallMs")}`,
    states`a pull may take ${criImages.number("pullTimeoutMs")}`,
    states`image-gc-high-threshold | ${eviction.number("defaultImageHighPercent")} |`,
    states`A plugin has ${provider.number("defaultTimeoutMs")}`,
    states`written only after ${nodeAgent.number("unchangedReportIntervalMs")}`,
    states`rotate at ${logLimits.number("fileBytesMax")}`,
    states`container-log-max-files | ${logLimits.number("filesMax")}`,
    states`pod-max-pids | ${hostSpec.number("podPidsMax")}`,
    states`has lasted for ${syncHealth.number("thresholdMs")}`,
    states`renewed at ${tokens.number("renewalShare")} of their lifetime`,
    states`its version within ${docker.number("versionTimeoutMs")}`,
    states`has not returned after ${isolatedFiles.number("patienceMs")}`,
  ],
  "reference/networking.md": [
    states`MTU less ${links.number("vxlanOverheadBytes")} bytes`,
    states`source ranges exceed ${screening.number("frontendsMax")}`,
    states`endpoints exceed ${screening.number("endpointPortsMax")}`,
    states`After another ${lostConnections.number("patienceMs")}, up to ${resets.number("resetsMax")} open`,
    states`Probes go to ports ${ports.number("kubeletReadOnly")}`,
    states`After ${announcer.number("probeFailuresMax")} failed probes, ${announcer.number("probePeriodMs")} apart`,
    states`TTL of ${zone.number("ttl") * secondMs}`,
    states`the first ${forwarding.number("serversTriedMax")} name servers`,
    states`cached for at most ${forwarder.number("ttlSecondsMax") * secondMs}`,
    states`up to ${forwarding.number("stubDomainsMax")} domains`,
    states`A domain has up to ${forwarding.number("serversTriedMax")} servers`,
    states`within ${dnsService.number("dnsServiceGraceMs")}, install CoreDNS`,
    states`Rules of one namespace | ${policies.number("namespaceRulesMax")}`,
    states`Rules of all namespaces | ${policies.number("nodeRulesMax")}`,
    states`for one policy | ${policies.number("policyStepsMax")}`,
    states`for one namespace | ${policies.number("namespaceStepsMax")}`,
    states`cache it for ${scraper.number("cacheMs")}`,
  ],
  "reference/host-changes.md": [
    states`or up to every ${syncLoop.number("periodMaxMs")} with large tables`,
    states`The kubelet checks every ${hostRepairs.number("periodMs")}`,
  ],
  "internals/adr/0023-node-failover.md": [
    states`After ${guard.number("outageMs")} without a renewal`,
    states`and at least ${guard.number("leaseMsMin")}. stop is ${guard.number("stopMs")}`,
  ],
  "internals/nodes.md": [
    states`A call may take ${claimPlugin.number("defaultCallTimeoutMs")}`,
    states`reported it within ${deviceHealth.number("defaultTimeoutSeconds") * secondMs}`,
    states`unnamed file every ${diskWatch.number("periodMs")}`,
    states`takes more than ${diskWatch.number("stallMs")}`,
    states`up to ${isolatedFiles.number("inFlightMax")} such calls`,
    states`checks them every ${podManager.number("relistMs")}`,
    states`showed in the last ${podAddresses.number("lingerMs")}, or ${podAddresses.number("followMs")} if`,
    states`has not been ready for ${podAddresses.number("followMs")}`,
    states`node's ${forwarder.number("inFlightMax")} forwarded queries`,
    states`Queries over ${dnsServer.number("queryBytesMax")} bytes`,
    states`is repeated every ${paths.number("settledDelayMs")}`,
    states`and ${paths.number("failuresMax")} failures in a row`,
  ],
};

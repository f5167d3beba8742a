// The constants behind the pages on the API server, the store, the controllers and the scheduler.
import { constantsOf } from "../source-constants.ts";
import { secondMs, states, type Statements } from "../statements.ts";

const issuers = constantsOf("libs/kube/apiserver/src/configuration/authentication-file.ts");
const access = constantsOf("libs/kube/apiserver/src/configuration/access-control.ts");
const reviews = constantsOf("libs/kube/apiserver/src/identity/review-webhook.ts");
const retries = constantsOf("libs/kube/apiserver/src/identity/review-retries.ts");
const kms = constantsOf("libs/kube/apiserver/src/kms/kms-plugins.ts");
const seeds = constantsOf("libs/kube/encryption/src/kms/plugin-seeds.ts");
const requests = constantsOf("libs/kube/apiserver/src/flow-control/request-limits.ts");
const flows = constantsOf("libs/kube/flow-control/src/flow-controller.ts");
const work = constantsOf("libs/kube/flow-control/src/work.ts");
const ceiling = constantsOf("libs/kube/flow-control/src/seat-ceiling.ts");
const clusterIps = constantsOf("libs/kube/apiserver/src/services/cluster-ips.ts");
const space = constantsOf("libs/store/etcd-server/src/server/space-guard.ts");
const disk = constantsOf("libs/store/etcd-server/src/server/disk-health.ts");
const indexSaver = constantsOf("libs/store/etcd-server/src/saved-index/index-saver.ts");
const rowCheck = constantsOf("libs/store/etcd-server/src/saved-index/row-check.ts");
const silence = constantsOf("libs/store/raft-node/src/node/leader-silence.ts");
const fencing = constantsOf("libs/clients/leader-election/src/fencing.ts");
const standby = constantsOf("libs/clients/informer/src/standby-cache.ts");
const flusher = constantsOf("libs/store/etcd-server/src/server/flusher.ts");
const replicaSet = constantsOf("libs/control/reconcile/src/replica-set.ts");
const daemonSet = constantsOf("libs/control/reconcile/src/daemon-set.ts");
const job = constantsOf("libs/control/reconcile/src/job-tally.ts");
const podGarbage = constantsOf("libs/control/reconcile/src/pod-garbage.ts");
const slices = constantsOf("libs/control/reconcile/src/endpoint-slices.ts");
const endpoints = constantsOf("libs/control/reconcile/src/endpoints.ts");
const manager = constantsOf("apps/controller-manager/src/main.ts");
const daemonSets = constantsOf("apps/controller-manager/src/controllers/daemon-set.ts");
const collector = constantsOf("apps/controller-manager/src/controllers/garbage-collector.ts");
const podCollector = constantsOf("apps/controller-manager/src/controllers/pod-garbage-collector.ts");
const quota = constantsOf("apps/controller-manager/src/controllers/resource-quota.ts");
const events = constantsOf("apps/controller-manager/src/toolkit/event-limit.ts");
const queue = constantsOf("apps/scheduler/src/scheduling-queue.ts");
const planner = constantsOf("libs/control/scheduling/src/planner.ts");
const profile = constantsOf("libs/control/scheduling/src/profile.ts");

export const controlPlane: Statements = {
  "reference/security.md": [
    states`up to ${issuers.number("issuersMax")} issuers`,
    states`takes over ${access.number("tokenReviewTimeoutMs")}`,
    states`caches ${reviews.number("cachedReviewsMax")} results, has at most ${reviews.number("reviewsInFlightMax")} reviews`,
    states`a review up to ${retries.number("attemptsMax")} times`,
    states`new key ID within ${kms.number("refreshIntervalMs")}`,
    states`Writes continue for ${seeds.number("writableWithoutPluginMs")}`,
  ],
  "reference/flow-control.md": [
    states`unused ones every ${flows.number("adjustPeriodMs")}`,
    states`waiting ${requests.number("waitFraction")} of its timeout`,
    states`its timeout, at most ${requests.number("requestTimeoutMs") * requests.number("waitFraction")}`,
    states`each ${work.number("objectsPerSeat")} objects that it scans, at most ${work.number("requestSeatsMax")}`,
    states`sent, for at most ${requests.number("requestTimeoutMs")}`,
    states`with ${work.number("watchersPerSeat")} or more watchers | up to ${work.number("requestSeatsMax")}`,
    states`over ${ceiling.number("loopDelayMaxMs")} late`,
    states`halved, down to ${ceiling.number("ceilingSeatsMin")}`,
  ],
  "reference/controllers.md": [
    states`StatefulSet | ${replicaSet.number("burstReplicasMax")} pods`,
    states`DaemonSet | ${daemonSet.number("burstMax")} pods`,
    states`back off from ${daemonSets.number("backoffFirstMs")} to ${daemonSets.number("backoffMaxMs")}`,
    states`Job | ${replicaSet.number("burstReplicasMax")} pods`,
    states`back-off from ${job.number("firstMs")} to ${job.number("maxMs")}`,
    states`new kinds every ${collector.number("discoveryIntervalMs")}`,
    states`deleted after ${podCollector.number("quarantineMs")}`,
    states`to ${podCollector.number("quarantineMs") + podCollector.number("roundMs")}, and so`,
    states`finished pods beyond ${podGarbage.number("terminatedPodsMax")}`,
    states`every ${quota.number("recountMs")}; those of custom resources every ${quota.number("customRecountMs")}`,
    states`holds ${slices.number("endpointsPerSliceMax")} endpoints`,
    states`Endpoints object ${endpoints.number("endpointsAddressesMax")} addresses`,
    states`burst of ${events.number("burst")}, then one every ${events.number("refillMs")}`,
    states`node-monitor-grace-period | ${manager.text("--node-monitor-grace-period")} |`,
    states`rate | ${manager.number("--node-eviction-rate")}, ${manager.number("--secondary-node-eviction-rate")}`,
    states`| ${manager.number("--unhealthy-zone-threshold")}, ${manager.number("--large-cluster-size-threshold")} | | horizontal`,
    states`sync-period | ${manager.text("--horizontal-pod-autoscaler-sync-period")} |`,
    states`stabilization | ${manager.text("--horizontal-pod-autoscaler-downscale-stabilization")} |`,
  ],
  "reference/scheduler.md": [
    states`Above ${planner.number("sampleNodesMin")} nodes`,
    states`help it, or after ${queue.number("unschedulableMaxMs")}`,
    states`back-off from ${queue.number("initialMs")} to ${queue.number("maxMs")}`,
    states`gives up, or after ${profile.number("bindTimeoutSeconds") * secondMs}`,
  ],
  "internals/consensus.md": [
    states`counts half after ${silence.number("delayHalfLifeMs")}`,
    states`a leader's first ${silence.number("newLeaderMs")}`,
  ],
  "internals/client-failover.md": [
    states`changes every ${standby.number("refreshMsMin")}, or every ${standby.number("refreshMsMax")}`,
    states`Lease to it for ${fencing.number("successorLeadMs")}`,
    states`Lease unchanged for ${fencing.number("takeoverAfterMs")}`,
    states`or for ${fencing.number("doubtfulTakeoverAfterMs")} while most`,
    states`then waits ${fencing.number("survivorTakeoverAfterMs")} instead`,
    states`renewing every ${fencing.number("alertPeriodMs")}, until ${fencing.number("alertAfterReturnMs")} after`,
  ],
  "internals/store.md": [
    states`A store of ${indexSaver.number("unsavedBytesMin")} or more`,
    states`background from ${rowCheck.number("delayMsMin")} on`,
    states`and ${space.number("leaseCostBytes")} bytes per lease`,
    states`logged at ${space.number("warnFraction")}`,
    states`clears after ${space.number("clearHoldMs")} below ${space.number("clearFraction")}`,
    states`quota by ${space.number("reserveFraction")}, at least ${space.number("reserveBytesMin")}`,
    states`Below ${disk.number("headroomBytesMax")} of free space`,
    states`taken over ${disk.number("slowSyncMs")} for ${disk.number("slowForMs")}`,
  ],
  "internals/adr/0008-one-ipaddress-object-per-service-ip.md": [
    states`gets after ${clusterIps.number("staleAfterMs")}`,
  ],
  "internals/adr/0014-hot-path-and-memory.md": [states`flusher waits ${flusher.number("flushPauseMs")}`],
};

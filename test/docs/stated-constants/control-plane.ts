// The constants behind the pages on the API server, the store, the controllers and the scheduler.
import { labelSetsMax } from "../../../libs/control/apiserver/src/filters/request-metrics.ts";
import { constantsOf } from "../source-constants.ts";
import { secondMs, states, type Statements } from "../statements.ts";

const issuers = constantsOf("libs/control/apiserver/src/configuration/authentication-file.ts");
const access = constantsOf("libs/control/apiserver/src/configuration/access-control.ts");
const reviews = constantsOf("libs/control/apiserver/src/identity/review-webhook.ts");
const retries = constantsOf("libs/control/apiserver/src/identity/review-retries.ts");
const kms = constantsOf("libs/control/apiserver/src/kms/kms-plugins.ts");
const seeds = constantsOf("libs/kube/encryption/src/kms/plugin-seeds.ts");
const requests = constantsOf("libs/control/apiserver/src/flow-control/request-limits.ts");
const flows = constantsOf("libs/kube/flow-control/src/flow-controller.ts");
const work = constantsOf("libs/kube/flow-control/src/work.ts");
const ceiling = constantsOf("libs/kube/flow-control/src/seat-ceiling.ts");
const clusterIps = constantsOf("libs/control/apiserver/src/services/cluster-ips.ts");
const space = constantsOf("libs/store/etcd-server/src/server/space-guard.ts");
const disk = constantsOf("libs/store/etcd-server/src/server/disk-health.ts");
const indexSaver = constantsOf("libs/store/etcd-server/src/saved-index/index-saver.ts");
const rowCheck = constantsOf("libs/store/etcd-server/src/saved-index/row-check.ts");
const silence = constantsOf("libs/store/raft-node/src/node/leader-silence.ts");
const fencing = constantsOf("libs/clients/client/src/leader-election/fencing.ts");
const standby = constantsOf("libs/clients/client/src/informer/standby-cache.ts");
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
const allocator = constantsOf("libs/control/device-allocation/src/allocator.ts");
const compaction = constantsOf("libs/store/etcd-server/src/server/auto-compaction.ts");
const storeLimits = constantsOf("libs/store/etcd-server/src/server/limits.ts");
const simpleTokens = constantsOf("libs/store/etcd-server/src/auth/simple-tokens.ts");
const raft = constantsOf("libs/store/raft-node/src/limits.ts");
const bridge = constantsOf("libs/store/etcd-server/src/bridge/store-requests.ts");
const level = constantsOf("libs/store/store-level/src/level-store.ts");
const cohorts = constantsOf("libs/control/apiserver/src/transport/cohorts.ts");
const caches = constantsOf("libs/kube/api-storage/src/caches.ts");
const watchCache = constantsOf("libs/kube/api-storage/src/watch-cache.ts");
const reconciler = constantsOf("libs/ops/host/src/reconcile/reconciler.ts");
const proxy = constantsOf("libs/ops/admin/src/proxy/proxy.ts");
const namespaces = constantsOf("apps/controller-manager/src/controllers/namespace.ts");
const executor = constantsOf("apps/scheduler/src/executor.ts");
const delegated = constantsOf("libs/kube/auth/src/delegated.ts");
const cadvisor = constantsOf("apps/kubelet/src/resources/cadvisor-collector.ts");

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
    states`back off from ${daemonSets.number("backoffFirstMs")} to ${daemonSets.number("backoffMaxMs")}`,
    states`back-off from ${job.number("firstMs")} to ${job.number("maxMs")}`,
    states`new kinds every ${collector.number("discoveryIntervalMs")}`,
    states`terminated-pod-gc-threshold | ${podGarbage.number("terminatedPodsMax")}`,
    states`finished pods beyond ${podGarbage.number("terminatedPodsMax")}`,
    states`burst of ${events.number("burst")}, then one every ${events.number("refillMs")}`,
    states`node-monitor-grace-period | ${manager.text("--node-monitor-grace-period")} |`,
    states`sync-period | ${manager.text("--horizontal-pod-autoscaler-sync-period")} |`,
    states`stabilization | ${manager.text("--horizontal-pod-autoscaler-downscale-stabilization")} |`,
    states`deletion cost | ${replicaSet.number("burstReplicasMax")} pods`,
    states`retention, rollback | ${replicaSet.number("burstReplicasMax")} pods`,
    states`managedBy | ${replicaSet.number("burstReplicasMax")} pods`,
    states`OnDelete, rollback | ${daemonSet.number("burstMax")} pods`,
    states`deleted node after ${podCollector.number("quarantineMs")}`,
    states`to ${podCollector.number("quarantineMs") + podCollector.number("roundMs")}, and the oldest`,
    states`retrying after ${namespaces.number("retryFirstMs")} to ${namespaces.number("retryMaxMs")}`,
    states`deletion, ${quota.number("settleMs")} after a charge`,
    states`every ${quota.number("recountMs")}; custom resources every ${quota.number("customRecountMs")}`,
    states`| ${slices.number("endpointsPerSliceMax")} endpoints per slice`,
    states`; ${endpoints.number("endpointsAddressesMax")} addresses per Endpoints`,
    states`| node-eviction-rate | ${manager.number("--node-eviction-rate")}`,
    states`secondary-node-eviction-rate | ${manager.number("--secondary-node-eviction-rate")}`,
    states`unhealthy-zone-threshold | ${manager.number("--unhealthy-zone-threshold")}`,
    states`large-cluster-size-threshold | ${manager.number("--large-cluster-size-threshold")}`,
  ],
  "reference/scheduler.md": [
    states`Above ${planner.number("sampleNodesMin")} nodes`,
    states`help it, or after ${queue.number("unschedulableMaxMs")}`,
    states`back-off from ${queue.number("initialMs")} to ${queue.number("maxMs")}`,
    states`annotation, or after ${profile.number("bindTimeoutSeconds") * secondMs}`,
  ],
  "internals/consensus.md": [
    states`counts half after ${silence.number("delayHalfLifeMs")}`,
    states`a leader's first ${silence.number("newLeaderMs")}`,
    states`none follows within ${raft.number("commitNoticeDelayMs")}`,
  ],
  "internals/client-failover.md": [
    states`changes every ${standby.number("refreshMsMin")}, or every ${standby.number("refreshMsMax")}`,
    states`Lease to it for ${fencing.number("successorLeadMs")}`,
    states`Lease unchanged for ${fencing.number("takeoverAfterMs")}`,
    states`or for ${fencing.number("doubtfulTakeoverAfterMs")} while most`,
    states`then waits ${fencing.number("survivorTakeoverAfterMs")} instead`,
    states`a gap of more than ${fencing.number("outOfTouchAfterMs")}`,
    states`renewing every ${fencing.number("alertPeriodMs")}, until ${fencing.number("alertAfterReturnMs")} after`,
    states`Every ${proxy.number("refreshIntervalMs")}, triarch proxy`,
  ],
  "internals/store.md": [
    states`A store of ${indexSaver.number("unsavedBytesMin")} or more`,
    states`and ${space.number("leaseCostBytes")} bytes per lease`,
    states`logged at ${space.number("warnFraction")}`,
    states`clears after ${space.number("clearHoldMs")} below ${space.number("clearFraction")}`,
    states`Below ${disk.number("headroomBytesMax")} of free space`,
    states`taken over ${disk.number("slowSyncMs")} for ${disk.number("slowForMs")}`,
    states`That check begins ${rowCheck.number("delayMsMin")} after`,
    states`for deletion | ${space.number("reserveFraction")}, at least ${space.number("reserveBytesMin")}`,
    states`at most ${space.number("headroomFractionMax")} of the quota`,
    states`hashes, by default every ${storeLimits.number("hashCheckIntervalMs")}`,
    states`token expires ${simpleTokens.number("simpleTokenTtlMs")} after`,
    states`it compacts every ${compaction.number("retentionMs")}`,
    states`between ${compaction.number("retentionMs")} and ${2 * compaction.number("retentionMs")} of history`,
  ],
  "internals/adr/0008-one-ipaddress-object-per-service-ip.md": [
    states`allocation is ${clusterIps.number("staleAfterMs")} old`,
  ],
  "internals/adr/0014-hot-path-and-memory.md": [
    states`flusher waits ${flusher.number("flushPauseMs")}`,
    states`Blocks are ${level.number("blockBytes")}`,
    states`in messages of ${bridge.number("messageBytesMax")}`,
  ],
  "reference/metrics.md": [
    states`review is cached for ${delegated.number("allowedTtlMs")}`,
    states`${labelSetsMax.served} sets of served requests and ${labelSetsMax.failed}`,
  ],
  "guides/troubleshooting.md": [
    states`keeps ${compaction.number("retentionMs") / (60 * secondMs)} to ${2 * compaction.number("retentionMs")}`,
  ],
  "internals/architecture.md": [
    states`Every ${reconciler.number("settledIntervalMs")}, and more often`,
    states`After ${caches.number("freshWaitMs")}, a list`,
    states`bookmarks every ${watchCache.number("bookmarkPeriodMs")}`,
  ],
  "internals/adr/0012-requests-begin-in-cohorts.md": [
    states`at most ${cohorts.number("cohortRequestsMax")} requests`,
    states`a body above ${cohorts.number("cohortBodyBytesMax")}`,
  ],
  "internals/controllers.md": [
    states`until a read, ${executor.number("confirmTimeoutMs")} later`,
    states`After a failure, or ${profile.number("deviceBindingTimeoutMs")}`,
    states`A new pod waits ${constantsOf("apps/scheduler/src/event-handlers.ts").number("claimWaitMs")}`,
    states`A pod gets ${constantsOf("apps/scheduler/src/scheduler.ts").number("quickDeviceSteps")} steps`,
    states`${allocator.number("podStepsMax")} steps from then on`,
    states`that are left, and at least ${allocator.number("nodeStepsMin")}`,
  ],
  "internals/nodes.md": [states`serves that result for ${cadvisor.number("collectionCacheMs")}`],
};

// The constants behind the guides and the reference pages that accompany them.
import { constantsOf } from "../source-constants.ts";
import { secondMs, states, type Statements } from "../statements.ts";

const schedule = constantsOf("libs/ops/backups/src/policy/schedule.ts");
const archive = constantsOf("libs/ops/backups/src/controller/backup-store.ts");
const backupDirectory = constantsOf("libs/ops/backups/src/storage/backup-directory.ts");
const volumeCallers = constantsOf("libs/ops/backups/src/volumes/callers.ts");
const volumeGateway = constantsOf("libs/ops/backups/src/volumes/gateway-process.ts");
const volumeDirectory = constantsOf("libs/ops/backups/src/volumes/gateway/directory-objects.ts");
const resticProtocol = constantsOf("libs/ops/backups/src/volumes/gateway/restic-protocol.ts");
const manifestDirectory = constantsOf("libs/control/apiserver/src/manifests/manifest-directory.ts");
const manifest = constantsOf("libs/control/apiserver/src/manifests/parse-manifest.ts");
const drill = constantsOf("libs/ops/cluster-api/src/objects/drill-object.ts");
const fencing = constantsOf("libs/control/failover/src/timing.ts");
const mobility = constantsOf("libs/control/failover/src/pod-mobility.ts");
const nodeCondition = constantsOf("libs/control/failover/src/node-condition.ts");
const sessions = constantsOf("libs/ops/console/src/server/sessions.ts");
const due = constantsOf("libs/ops/backups/src/policy/due.ts");
const changes = constantsOf("libs/ops/backups/src/format/change-buffer.ts");
const original = constantsOf("libs/ops/cluster-api/src/enrollment/original-cluster.ts");
const validator = constantsOf("libs/ops/recovery/src/validation/row-validator.ts");
const liveCluster = constantsOf("libs/ops/console/src/cluster/live-cluster.ts");
const page = constantsOf("apps/console/src/live/connection.ts");
const paging = constantsOf("libs/ops/console/src/topics/paging.ts");
const backupTopics = constantsOf("libs/ops/console/src/topics/backup-topics.ts");
const workloadTopics = constantsOf("libs/ops/console/src/topics/workload-topics.ts");
const pool = constantsOf("libs/ops/plans/src/pools/node-pool.ts");
const providerCalls = constantsOf("libs/ops/host/src/controllers/pools/provider-calls.ts");
const execProvider = constantsOf("libs/ops/host/src/controllers/system/exec-provider.ts");

export const guides: Statements = {
  "guides/backup-and-restore.md": [
    states`snapshot every ${schedule.number("intervalMsDefault") / (3_600 * secondMs)} hours, the last ${schedule.number("keepCountDefault")} of them`,
  ],
  "guides/console.md": [states`works once, within ${sessions.number("linkLifetimeMs")}`],
  "guides/drills.md": [states`keeps the last ${drill.number("drillHistoryMax")} runs`],
  "guides/manifests.md": [
    states`${manifestDirectory.number("filesMax")} files, each of ${manifestDirectory.number("fileBytesMax")}`,
    states`${manifest.number("objectsPerFileMax")} objects, in folders ${manifestDirectory.number("depthMax")} deep`,
  ],
  "guides/node-failover.md": [states`and at least ${fencing.number("leaseMsMin")}`],
  "reference/backups.md": [
    states`files of volumes with less than ${volumeDirectory.number("freeBytesMin")} free`,
    states`up to ${archive.number("backlogBytesMax")} of changes wait`,
    states`one listing every ${archive.number("bucketAuditMs")}`,
    states`a listing if the last is ${archive.number("listingAgeMsMax")} old`,
    states`holds at most ${archive.number("segmentBytesMax")} of changes`,
    states`with less than ${backupDirectory.number("freeBytesMin")} free. After ${archive.number("chainBytesMax")}`,
    states`snapshot is retried after ${due.number("retryAfterFailureMs")}`,
  ],
  "reference/node-failover.md": [
    states`is evicted after ${mobility.number("defaultTolerationSeconds") * secondMs}`,
    states`lost again within ${nodeCondition.number("flappingMs")}`,
  ],
  "reference/console.md": [
    states`has ${paging.number("rowsPerPage")} rows a page`,
    states`at most ${backupTopics.number("rowsMax")} rows`,
    states`its last ${workloadTopics.text("tailLines")} lines`,
  ],
  "reference/providers.md": [
    states`replaceAfter | ${pool.text("replaceAfter")} |`,
    states`maxReplacements | ${pool.number("maxReplacements")} |`,
    states`joinTimeout | ${pool.text("joinTimeout")} |`,
    states`idleAfter | ${pool.text("idleAfter")} |`,
    states`drainTimeout | ${pool.text("drainTimeout")} |`,
    states`provider.timeout | ${pool.text("providerTimeout")} |`,
    states`SIGKILL after ${execProvider.number("stopGraceMs")}`,
    states`list runs every ${providerCalls.number("listIntervalMs")}`,
  ],
  "internals/operations.md": [
    states`serves ${volumeCallers.number("callerRequestsMax")} requests of one caller at once, and ${volumeCallers.number("requestsMax")} in all`,
    states`exits after ${volumeGateway.number("idleMsMax")} without one`,
    states`not been renewed for ${resticProtocol.number("lockMsMax")} is ignored`,
    states`the virtual IP, for ${original.number("probeTimeoutMs")} and without`,
    states`if it has none ${original.number("electionMsMax")} later`,
    states`Beyond ${changes.number("quietBytesMax")} they are written`,
    states`up to ${validator.number("agentsMax")} threads`,
    states`requests ${liveCluster.number("lingerMs")} after the last page`,
    states`closed after ${page.number("hiddenMsMax")}`,
  ],
};

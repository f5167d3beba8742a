// The constants behind the pages on hosts, operations, status and drills.
import { constantsOf } from "../source-constants.ts";
import { mebibyte, states, type Statements } from "../statements.ts";

const chores = constantsOf("libs/ops/host/src/run/server-chores.ts");
const joins = constantsOf("libs/ops/host/src/join/join-client.ts");
const environment = constantsOf("libs/ops/host/src/checks/environment-checks.ts");
const doctor = constantsOf("libs/ops/admin/src/doctor/cluster-plan.ts");
const reachable = constantsOf("libs/ops/admin/src/doctor/reachable-plan.ts");
const addons = constantsOf("libs/ops/admin/src/status/addon-problems.ts");
const workloads = constantsOf("libs/ops/admin/src/status/workload-problems.ts");
const workloadCauses = constantsOf("libs/ops/admin/src/status/workload-causes.ts");
const siteCertificates = constantsOf("libs/ops/admin/src/status/certificate-problems.ts");
const fills = constantsOf("apps/kubelet/src/volumes/full-volumes.ts");
const bundle = constantsOf("libs/ops/admin/src/bundle/sources.ts");
const faults = constantsOf("libs/ops/supervisor/src/faults/leased-faults.ts");
const serverLoss = constantsOf("libs/ops/drill/src/server-loss.ts");
const clockSkew = constantsOf("libs/ops/drill/src/clock-skew.ts");
const workerReplace = constantsOf("libs/ops/drill/src/worker-replace.ts");
const plan = constantsOf("libs/ops/drill/src/plan-file.ts");
const overload = constantsOf("libs/ops/drill/src/overload/overload.ts");
const overloadChecks = constantsOf("libs/ops/drill/src/overload/checks.ts");
const flood = constantsOf("libs/ops/drill/src/overload/flood-worker.ts");
const steps = constantsOf("libs/ops/drill/src/running-drill.ts");
const drillWindow = constantsOf("libs/ops/host/src/controllers/drills/drill-window.ts");
const hangs = constantsOf("libs/ops/supervisor/src/processes/hang-detector.ts");
const probes = constantsOf("libs/ops/host/src/peers/probes.ts");
const members = constantsOf("libs/ops/admin/src/status/members.ts");
const roundTrips = constantsOf("libs/base/src/round-trips.ts");
const memberRules = constantsOf("libs/store/etcd-server/src/members/member-rules.ts");
const rotation = constantsOf("libs/ops/plans/src/keys/plan-rotation.ts");
const grants = constantsOf("libs/ops/host/src/port/admin-routes.ts");
const manifests = constantsOf("libs/control/apiserver/src/manifests/object-applier.ts");
const moveReader = constantsOf("libs/ops/admin/src/move/read-cluster.ts");
const moveFindings = constantsOf("libs/ops/migration/src/check/findings.ts");

export const operations: Statements = {
  "reference/hosts.md": [
    states`agree within ${joins.number("clockSkewMaxMs")}`,
    states`fdatasync over ${environment.number("syncMedianMaxMs")}`,
    states`at most ${doctor.number("nodesPerHostMax")} nodes`,
    states`at most ${reachable.number("addressesMax")} addresses`,
    states`${reachable.number("portsPerAddressMax")} ports for each`,
    states`the last ${bundle.number("logBytesMax")} of each log`,
    states`stays away for ${chores.number("abandonedAfterMs")}`,
    states`Every ${hangs.number("probeIntervalMs")} the supervisor`,
    states`silent for ${hangs.number("silenceFirstMs")}`,
    states`consecutive hang, up to ${hangs.number("silenceMaxMs")}`,
  ],
  "reference/drills.md": [
    states`cut off for ${serverLoss.number("serverLossMsMin")}, or --hold up to ${faults.number("serverLossMsMax")}`,
    states`holds a fault for at most ${plan.number("faultMsMax")}`,
    states`a clock ${clockSkew.number("skewMs")} ahead`,
    states`replaceAfter over ${workerReplace.number("replaceAfterMsMax")}`,
    states`sends ${overloadChecks.number("overloadFactor")} times that for ${overload.number("overloadMs")}`,
    states`grows by more than ${overloadChecks.number("memoryGrowthMaxMiB") * mebibyte}`,
    states`at least ${overloadChecks.number("throughputShareMin")} of the peak`,
    states`no drill in the last ${drillWindow.number("marginMs")}`,
    states`add up to ${plan.number("waitsMsMax")}`,
  ],
  "reference/status.md": [
    states`respond within ${members.number("responseTimeoutMs")}`,
    states`for ${addons.number("failing")} after an error`,
    states`for ${addons.number("running")} while it runs, or for ${addons.number("starting")} while`,
    states`counts after ${workloadCauses.number("operationGraceMs")}`,
    states`${workloads.number("podsPerListMax")} pending pods, ${workloads.number("lostNodesMax")} lost nodes and ${workloads.number("workloadsMax")} workloads`,
    states`A volume has ${fills.number("reportedFrom") / 100} of its size`,
    states`less than ${fills.number("reportedUntil") / 100}. Its node checks every ${fills.number("fillCheckMs")}`,
    states`${siteCertificates.number("ingressesMax")} Ingresses and ${siteCertificates.number("secretsMax")} Secrets`,
    states`again after ${siteCertificates.number("recheckMs")}`,
    states`a round trip exceeds ${roundTrips.number("distanceMaxMs")}`,
  ],
  "reference/operations.md": [
    states`at most ${memberRules.number("learnersWithStandbysMax")} learners`,
    states`previous one for ${rotation.number("rotationSettleMs")}`,
    states`lasts at most ${grants.number("grantLifetimeMs")}`,
    states`retried after at most ${manifests.number("retryDelayMsMax")}`,
  ],
  "internals/operations.md": [
    states`a ${probes.number("downloadBytes")} download`,
    states`times out after ${steps.number("stepTimeoutMs")}, or after ${steps.number("nodeTimeoutMs")}`,
    states`waits ${workerReplace.number("replacedMsMax")} for its machine`,
    states`patches ${overload.number("objectCount")} large`,
    states`One request in ${flood.number("requestsPerWrite")}`,
    states`with ${flood.number("closedLoopClients")} clients`,
    states`in flight | ${moveReader.number("requestsInFlightMax")} |`,
    states`for a request | ${moveReader.number("requestTimeoutMs")} |`,
    states`ends after ${moveReader.number("timeoutsMax")} of them`,
    states`${moveReader.number("pagesMax")} pages of ${moveReader.number("pageObjectsMax")} |`,
    states`of a verdict | ${moveFindings.number("reasonsMax")} |`,
  ],
};

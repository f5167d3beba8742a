// The constants behind the pages on hosts and drills.
import { constantsOf } from "../source-constants.ts";
import { mebibyte, states, type Statements } from "../statements.ts";

const chores = constantsOf("libs/ops/host/src/run/server-chores.ts");
const joins = constantsOf("libs/ops/host/src/join/join-client.ts");
const environment = constantsOf("libs/ops/host/src/machine/environment-checks.ts");
const doctor = constantsOf("libs/ops/admin/src/doctor/cluster-plan.ts");
const bundle = constantsOf("libs/ops/admin/src/bundle/sources.ts");
const faults = constantsOf("libs/ops/supervisor/src/faults/leased-faults.ts");
const serverLoss = constantsOf("libs/ops/drill/src/server-loss.ts");
const clockSkew = constantsOf("libs/ops/drill/src/clock-skew.ts");
const workerReplace = constantsOf("libs/ops/drill/src/worker-replace.ts");
const plan = constantsOf("libs/ops/drill/src/plan-file.ts");
const overload = constantsOf("libs/ops/drill/src/overload/overload.ts");
const overloadChecks = constantsOf("libs/ops/drill/src/overload/checks.ts");

export const operations: Statements = {
  "reference/hosts.md": [
    states`after ${chores.number("abandonedAfterMs")} without it`,
    states`agree within ${joins.number("clockSkewMaxMs")}`,
    states`fdatasync over ${environment.number("syncMedianMaxMs")}`,
    states`at most ${doctor.number("nodesPerHostMax")} nodes`,
    states`the last ${bundle.number("logBytesMax")} of each log`,
  ],
  "reference/drills.md": [
    states`cut off for ${serverLoss.number("serverLossMsMin")}, or --hold up to ${faults.number("serverLossMsMax")}`,
    states`holds a fault for at most ${plan.number("faultMsMax")}`,
    states`a clock ${clockSkew.number("skewMs")} ahead`,
    states`replaceAfter over ${workerReplace.number("replaceAfterMsMax")}`,
    states`sends ${overloadChecks.number("overloadFactor")} times that for ${overload.number("overloadMs")}`,
    states`grows by more than ${overloadChecks.number("memoryGrowthMaxMiB") * mebibyte}`,
    states`at least ${overloadChecks.number("throughputShareMin")} of the peak`,
  ],
};

// Each part of the holder records (ADR 23), taken out again. Release 0.6.0 had all of these faults.
import { firstRemovalSeed } from "@triarch/scenario";
import type { Edit } from "../mutants/mutant.ts";
import type { PlantedFault } from "./planted-faults.ts";

const twoWriters = /promise 12 .*while it ran/;
const deletionReleases: Edit = {
  file: "apps/controller-manager/src/failover/machines-off.ts",
  search: "unknown?.mayBeLost === true",
  replacement: "true",
};

function fault(name: string, scenario: RegExp, edit: Edit, finding = twoWriters): PlantedFault {
  return { name, edits: [edit], rounds: 1, firstSeed: firstRemovalSeed, scenario, finding };
}

export const holderFaults: readonly PlantedFault[] = [
  fault(
    "a deleted Node releases what its machine holds",
    /failover=false pace=slow.*\ndelete-node state=stopped/s,
    deletionReleases,
  ),
  fault(
    "a standby's promotion releases what the old server holds",
    /standby=true .*failover=true pace=slow.*\nreplace-server/s,
    deletionReleases,
  ),
  fault("a name is free once its pod's object is gone", /pace=slow.*\nforce-delete state=stopped/s, {
    file: "libs/control/failover/src/holders/report.ts",
    search: 'if (other.name === pod.name) return [{ by: "name", record, pod: other }];',
    replacement: "",
  }),
  fault(
    "a claim is free once its pod's object is gone",
    /failover=false pace=slow.*\nwriter owner=recreate volume=shared access=ReadWriteOnce .*\nforce-delete state=cut-off/s,
    {
      file: "libs/control/failover/src/holders/report.ts",
      search: "claims: [...new Set([...exclusiveClaims(pod, volumeOf), ...local])]",
      replacement: "claims: []",
    },
  ),
  fault("a restore believes the holders of the past", /pace=slow.*\nrestore-after change=drain agent=running/s, {
    file: "libs/ops/recovery/src/present/forget-holders.ts",
    search: "recordsAfterRestore({ ...facts, past: holdersIn(rows) })",
    replacement: "holdersIn(rows).records",
  }),
  fault(
    "a kubelet starts a pod beside its own of that name or claim",
    /pace=slow.*\nwriter owner=(recreate|statefulset) volume=local .*grace=5 .*\nforce-delete state=running/s,
    {
      file: "apps/kubelet/src/pods/pod-holder.ts",
      search: "if (entry !== undefined) entry.isEnding = true;",
      replacement: "",
    },
  ),
  fault(
    "a removed agent keeps its pods",
    /failover=false pace=slow.*\ndelete-node state=running/s,
    {
      file: "libs/ops/plans/src/host/plan-removal.ts",
      search: "observed.isRemoved === true",
      replacement: "false",
    },
    /promise 12 .*was removed, and still runs/,
  ),
  fault(
    "a removed server exits and leaves its pods",
    /standby=false .*failover=false pace=slow.*\nreplace-server/s,
    {
      file: "libs/ops/plans/src/host/plan-removal.ts",
      search: 'membership.kind === "removed"',
      replacement: "false",
    },
    /promise 12 .*was removed, and still runs/,
  ),
];

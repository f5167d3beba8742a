// Each thing that keeps a standby whole and a move complete (ADR 33), taken out again.
import { firstDatabaseSeed } from "@triarch/scenario";
import type { Edit } from "../mutants/mutant.ts";
import type { PlantedFault } from "./planted-faults.ts";

const [library, kubelet] = ["libs/node/volumes/src/standby", "apps/kubelet/src/copies/standby"];

/** The step is alone in its round, and acts on a first database that writes all the time and is never promoted by itself. */
function fault(name: string, step: string, edit: Edit, finding: RegExp): PlantedFault {
  const database = "database [^\\n]*lag=15s promote=never writes=steady [^\\n]*";
  const scenario = new RegExp(`^cluster [^\\n]*pace=slow[^\\n]*\\n${database}\\n.*\\n${step}[^&\\n]*\\n$`, "s");
  return { name, edits: [edit], rounds: 1, firstSeed: firstDatabaseSeed, scenario, finding };
}

export const standbyFaults: readonly PlantedFault[] = [
  fault(
    "a half-written standby is promoted",
    "promote database=1 during=applying also=(power-cut|kill)",
    { file: `${library}/shelf.ts`, search: "pending: parseStored<Update>(pending)", replacement: "pending: undefined" },
    /promise 16 .*no moment of its history/,
  ),
  fault(
    "a standby commits an update that is not on its disk",
    "promote database=1 during=applying also=power-cut",
    { file: `${library}/inbox.ts`, search: 'exit 1; }; sync -f -- "$1"', replacement: "exit 1; }" },
    /promise 16 .*(no moment of its history|has not taken over)/,
  ),
  fault(
    "a standby is older than its node says",
    "promote database=1 during=receiving",
    {
      file: `${kubelet}/standbys.ts`,
      search: "Math.max(copy.atMs, this.#currentAtMs(name, copy.id))",
      replacement: "copy.atMs + 5_000",
    },
    /promise 16 .*before the time that was stated/,
  ),
  fault(
    "a machine that returns gives up its later files as a standby",
    "promote database=1 during=receiving",
    {
      file: `${kubelet}/leftovers.ts`,
      search: " || !(await isUnchangedSince(platform, home, id, signal))",
      replacement: "",
    },
    /promise 16 .*has not kept the later files/,
  ),
  fault(
    "the final copy of a move does not wait for the pod's end",
    "move database=1",
    { file: `${kubelet}/handovers.ts`, search: "podVolumes.holdersOf(stop.claim).length > 0", replacement: "false" },
    /promise 16 .*(nothing has allowed a promotion|no moment of its history)/,
  ),
];

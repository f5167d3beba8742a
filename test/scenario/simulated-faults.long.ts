// Generated scenarios in the simulated cluster find each planted fault.
import t from "tap";
import { expectFound, isSelected, timeout } from "./plant.ts";
import { diskImageFaults, releasedFaults, shellFaults } from "./planted-faults.ts";
import { fenceFaults } from "./planted-fence-faults.ts";
import { holderFaults } from "./planted-holder-faults.ts";
import { standbyFaults } from "./planted-standby-faults.ts";

const faults = [
  ...releasedFaults,
  ...diskImageFaults,
  ...shellFaults,
  ...fenceFaults,
  ...holderFaults,
  ...standbyFaults,
];
const attemptsMax = 4;

t.setTimeout(faults.length * timeout);

for (const fault of faults.filter(isSelected)) {
  t.test(fault.name, { timeout }, (t) => expectFound(t, fault, "--no-shrink", attemptsMax));
}

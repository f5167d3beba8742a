// Generated scenarios in the lab find each fault of the last release.
import t from "tap";
import { needsLab } from "@triarch/lab";
import { withoutSeaweed } from "../recovery/seaweed.ts";
import { expectFound, isSelected, timeout } from "./plant.ts";
import { releasedFaults } from "./planted-faults.ts";

const skip = withoutSeaweed || (await needsLab());

t.setTimeout(releasedFaults.length * timeout);

for (const fault of releasedFaults.filter(isSelected)) {
  t.test(fault.name, { timeout, skip }, (t) => expectFound(t, fault, "--real", 1));
}

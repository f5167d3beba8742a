// Generated scenarios on real hosts find each fault of the last release.
import t from "tap";
import { expectFound, isSelected, timeout } from "./plant.ts";
import { releasedFaults } from "./planted-faults.ts";
import { needsRealWorld } from "./run-real.ts";

const skip = await needsRealWorld();

t.setTimeout(releasedFaults.length * timeout);

for (const fault of releasedFaults.filter(isSelected)) {
  t.test(fault.name, { timeout, skip }, (t) => expectFound(t, fault, "--real", 1));
}

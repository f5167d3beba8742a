// A few planted bugs, of different kinds, are found by the checkers that they name; `mutants.long.ts` plants all.
import { join } from "node:path";
import t from "tap";
import { diskImageFaults, releasedFaults, shellFaults } from "../scenario/planted-faults.ts";
import { fenceFaults } from "../scenario/planted-fence-faults.ts";
import { holderFaults } from "../scenario/planted-holder-faults.ts";
import { allMutants } from "./all-mutants.ts";
import { mutantTest } from "./mutant-test.ts";
import { StaleMutant, Workspace } from "./workspace.ts";

const top = join(import.meta.dirname, "..", "..");
t.setTimeout(300_000);

mutantTest(t, { top, mutants: allMutants.filter(({ sample }) => sample === true), clean: false, jobs: 2 });

t.test("a mutant whose text is not there any more is out of date, and changes nothing", async (t) => {
  const workspace = await Workspace.copyOf(top, ["apps"]);
  t.teardown(() => workspace.remove());
  const file = "libs/store/raft/src/quorum/joint.ts";
  const edits = [{ file, search: "a string that is not in the file", replacement: "" }];
  const mutant = { name: "old", breaks: "", edits, catcher: { kind: "core", seeds: 1 }, expected: [] } as const;
  for (const current of [
    ...allMutants,
    ...releasedFaults,
    ...diskImageFaults,
    ...shellFaults,
    ...fenceFaults,
    ...holderFaults,
  ]) {
    await t.resolves(
      workspace.with(current, async () => undefined),
      `${current.name} is up to date`,
    );
  }
  await t.rejects(
    workspace.with(mutant, async () => t.fail("nothing is tried")),
    StaleMutant,
  );
});

t.test("names are unique, and there are enough", async (t) => {
  t.equal(new Set(allMutants.map(({ name }) => name)).size, allMutants.length);
  t.ok(allMutants.length >= 20, `${allMutants.length} mutants`);
  for (const { name, expected } of allMutants) t.not(expected.length, 0, `${name} names its checker`);
});

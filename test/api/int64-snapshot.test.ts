// Integers that a double cannot hold keep every digit when they are read or restored from a snapshot.
import t from "tap";
import { triarchProgram } from "../../tools/test/test-clusters.ts";
import { must, TestCluster, top } from "../support/cluster.ts";
import { runProgram } from "../support/command.ts";
import { needsKubectl } from "../support/requirements.ts";

const [saved, changed] = ["1790000000123456789", "1790000000123456790"];

t.setTimeout(200_000);
t.test("snapshot get, diff and restore", { skip: await needsKubectl(), timeout: 200_000 }, async (t) => {
  const cluster = await TestCluster.create({ runtime: "hollow", basePort: 20_000, masters: 1, workers: 0 });
  t.teardown(() => cluster.destroy());
  await cluster.up(["--no-example"]);
  const file = cluster.file("snapshot.db");
  const kubectl = (line: string): Promise<string> => cluster.mustKubectl(["-n", "big", ...line.split(" ")]);
  const setDeadline = (value: string) => kubectl(`patch job a -p {"spec":{"activeDeadlineSeconds":${value}}}`);
  await kubectl("create namespace big");
  await kubectl("create job a --image=a");
  await setDeadline(saved);
  await cluster.mustTriarch(["snapshot", "save", file]);

  for (const output of ["json", "yaml"]) {
    const args = [triarchProgram(top), "snapshot", "get", file, "jobs", "-o", output];
    t.match(must("snapshot get", await runProgram(process.execPath, args)), saved, `get as ${output}`);
  }
  await setDeadline(changed);
  t.match(await cluster.mustTriarch(["snapshot", "diff", file]), `${saved} -> ${changed}`);
  t.match(await cluster.mustTriarch(["snapshot", "diff", file, "-o", "json"]), `"before": ${saved}`);
  await kubectl("delete job a");
  await cluster.mustTriarch(["snapshot", "restore", file, "--namespace", "big"]);
  t.equal(await kubectl("get job a -o jsonpath={.spec.activeDeadlineSeconds}"), saved);
});

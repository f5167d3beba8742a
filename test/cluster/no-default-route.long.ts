// A cluster with containers on a host that has only a loopback interface, here a new network namespace.
import t from "tap";
import { runCommand } from "@triarch/machine";
import { systemPlatform as platform } from "@triarch/platform";
import { triarchProgram } from "../../tools/test/test-clusters.ts";
import { must, TestCluster, top } from "../support/cluster.ts";
import { runProgram } from "../support/command.ts";
import { needsContainers } from "../support/requirements.ts";

t.test("up reaches the example's Service without a default route", { skip: await needsContainers() }, async (t) => {
  const namespace = `offline${process.pid}`;
  const cluster = await TestCluster.create({ runtime: "docker", basePort: 6443 });
  const triarch = (...args: string[]) =>
    runProgram(
      "nsenter",
      [`--net=/run/netns/${namespace}`, process.execPath, triarchProgram(top), ...args, "--data-dir", cluster.dataDir],
      { timeoutMs: 180_000 },
    );
  await runCommand("ip", ["netns", "add", namespace], { platform });
  t.teardown(async () => {
    await triarch("down");
    await runCommand("ip", ["netns", "del", namespace], { platform });
    await cluster.destroy();
  });
  await runCommand("ip", ["-n", namespace, "link", "set", "lo", "up"], { platform });

  const up = await triarch("up", "--detach", "--runtime", "docker", "--masters", "1", "--no-system-packages");
  must("triarch up", up);
  t.match(up.stderr, /http:\/\/[\d.]+\/ says "/);
  t.equal(await runCommand("ip", ["-n", namespace, "route", "show", "default"], { platform }), "");
});

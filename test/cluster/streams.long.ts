// Streams arrive whole on Docker and on containerd: exec, attach, cp, logs, port-forward and the proxy, over WebSockets
// and SPDY, through the balancer. Arguments select the runtimes.
import t from "tap";
import { findKubectl } from "../../tools/test/client-programs.ts";
import { TestCluster, top } from "../support/cluster.ts";
import { runProgram } from "../support/command.ts";
import { needs, needsContainers, needsKubectl } from "../support/requirements.ts";
import { streamsArriveWhole } from "./streams/suite.ts";

const skip = await needs(needsContainers(), needsKubectl());
const timeout = 10 * 60_000;
const wanted = process.argv.slice(2);

/** Faults of containerd's releases that no client can avoid. docs/reference/kubelet.md lists them. */
async function containerdDefects(): Promise<Record<string, string>> {
  const [version = ""] = /\d+\.\d+\.\d+/.exec((await runProgram("containerd", ["--version"])).stdout) ?? [];
  const defects: Record<string, string> = {};
  // These close a container's pipes at its exit without reading them, until containerd's pull request 8643.
  if (/^1\.(6\.(1?\d|2[01])|7\.[0-2])$/.test(version))
    defects["attach, a reader that pauses while the container exits"] = `containerd ${version} drops that output`;
  if (/^(1|2\.[01])\./.test(version))
    defects["input that is never read"] = `containerd ${version} never reports the exit of such a command`;
  return defects;
}

t.setTimeout(2 * timeout);
for (const runtime of (["docker", "cri"] as const).filter((name) => wanted.length === 0 || wanted.includes(name))) {
  await t.test(runtime, { skip, timeout }, async (t) => {
    const cluster = await TestCluster.create({ runtime, basePort: 17_200, masters: 1, workers: 1 });
    t.teardown(() => cluster.destroy());
    await cluster.up(["--no-example"]);
    const { kubeconfig, folder } = cluster;
    await streamsArriveWhole(
      t,
      { kubectl: (await findKubectl(top)) ?? "kubectl", kubeconfig, folder },
      runtime === "cri" ? await containerdDefects() : {},
    );
  });
}

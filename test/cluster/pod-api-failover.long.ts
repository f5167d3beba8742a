// A pod's connections to a hung server are reset, and the others are left alone.
import { spawn } from "node:child_process";
import { join } from "node:path";
import { createInterface } from "node:readline";
import t from "tap";
import { localImage, runCommand } from "@triarch/machine";
import { systemPlatform as platform } from "@triarch/platform";
import { TestCluster } from "../support/cluster.ts";
import { needs, needsContainers, needsKubectl } from "../support/requirements.ts";
import { until } from "../support/until.ts";

const skip = await needs(needsContainers(), needsKubectl());

await t.test("a pod leaves a hung server", { skip, timeout: 600_000 }, async (t) => {
  const cluster = await TestCluster.create({ runtime: "docker", basePort: 22_600, workers: 1 });
  t.teardown(() => cluster.destroy());
  await cluster.up(["--no-example"]);
  await cluster.mustKubectl(["run", "client", `--image=${localImage}`, "--", "sleep", "600"]);
  await cluster.mustKubectl(["wait", "--for=condition=Ready", "pod/client", "--timeout=120s"], { timeoutMs: 130_000 });
  const id = await cluster.mustKubectl(["get", "pod/client", "-o=jsonpath={.status.containerStatuses[0].containerID}"]);
  const pid = await runCommand("docker", ["inspect", "--format={{.State.Pid}}", id.replace("docker://", "")], {
    platform,
  });

  const program = [process.execPath, join(import.meta.dirname, "pod-api-client.ts")];
  const args = [`--net=/proc/${pid.trim()}/ns/net`, ...program, "10.96.0.1", join(cluster.dataDir, "pki", "ca.crt")];
  const client = spawn("nsenter", args, { stdio: ["pipe", "pipe", "inherit"] });
  t.teardown(() => void client.kill());
  const lines = createInterface({ input: client.stdout })[Symbol.asyncIterator]();
  t.equal((await lines.next()).value, "connected");

  const leader = (await cluster.status()).members.find(({ role }) => role === "leader");
  if (typeof leader?.pid !== "number") throw new Error("the cluster has no leader");
  const logged = (await cluster.readText("logs/w1-proxy.log")).length;
  process.kill(leader.pid, "SIGSTOP");
  try {
    const isForgotten = async () => (await cluster.readText("logs/w1-proxy.log")).includes("deleted the conn", logged);
    await until("kube-proxy gives the server up", 60_000, async () => (await isForgotten()) || undefined);
    client.stdin.write("\n");
    const { responded, reset, resetWhileIdle, silent } = JSON.parse(String((await lines.next()).value)) as Record<
      string,
      number
    >;
    t.equal(silent, 0, "no connection hangs");
    t.not(reset, 0, "those to the hung server are reset");
    t.equal(resetWhileIdle, reset, "although they send nothing, like a watch");
    t.not(responded, 0, "the others keep working");
  } finally {
    process.kill(leader.pid, "SIGCONT");
    t.comment((await cluster.readText("logs/w1-proxy.log")).slice(logged));
  }
});

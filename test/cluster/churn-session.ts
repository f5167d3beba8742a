// Started by kubelet-churn.long.ts.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync } from "node:fs";
import { mkdtemp, readdir, readFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import t from "tap";
import type { Pod } from "@triarch/apimachinery";
import { seededRng } from "@triarch/base";
import { resourceRefs } from "@triarch/client";
import { commandPath, dockerClient, dockerVersion, mountsBelow, removeMountedTree, runCommand } from "@triarch/machine";
import { systemPlatform as platform } from "@triarch/platform";
import { waitFor } from "@triarch/test-support";
import { idle, namespace, podsOn } from "../../apps/kubelet/test/support/pods.ts";
import { isReady, startTestNode } from "../../apps/kubelet/test/support/test-node.ts";

const kills = 50;
const timeoutMs = 1_500_000;
if (existsSync("/var/run/docker.sock")) throw new Error("run kubelet-churn.long.ts, which isolates this program");
delete process.env["DOCKER_HOST"];
const folder = await mkdtemp(join(tmpdir(), "churn-"));

async function startEngine(): Promise<() => Promise<unknown>> {
  const args = ["--data-root", join(folder, "docker"), "--bridge=none", "--iptables=false", "--shutdown-timeout=2"];
  const engine = spawn("dockerd", args, { stdio: "ignore", env: { ...process.env, PATH: commandPath({ platform }) } });
  await waitFor(() => dockerVersion(), { what: "the engine responds" });
  return () => (engine.kill(), once(engine, "exit"));
}

t.setTimeout(timeoutMs);
t.test("pod churn", { timeout: timeoutMs }, async (t) => {
  let stopEngine = await startEngine();
  const node = await startTestNode("docker", "10.99.7.0/24");
  t.teardown(async () => {
    await node.close();
    await stopEngine();
    await removeMountedTree(folder, { platform });
  });
  const pods = podsOn(node);
  const list = async () => (await node.client.list<Pod>(resourceRefs.pods, { namespace })).items;
  const remove = (name = "") => node.client.delete(resourceRefs.pods, { namespace, name });
  const rng = seededRng(19);
  const volumes = [
    { name: "runs", hostPath: { path: join(folder, "runs"), type: "DirectoryOrCreate" } },
    { name: "memory", emptyDir: { medium: "Memory" } },
  ];
  const volumeMounts = [
    { name: "runs", mountPath: "/runs", subPath: "all" },
    { name: "memory", mountPath: "/memory" },
  ];
  await pods.start("steady", idle);

  for (let round = 0; round < kills; round++) {
    // On a slow machine, unfinished pods would otherwise pile up and every kill would hit the same step.
    if (round >= 2) await pods.finished(`once-${round - 2}`);
    await pods.create(
      `once-${round}`,
      `echo once-${round} >> /runs/log`,
      { volumeMounts },
      { volumes, restartPolicy: "Never" },
    );
    await pods.create(`brief-${round}`, idle, { volumeMounts }, { volumes });
    if (round >= 2) await remove(`brief-${round - 2}`);
    // The kill lands at a random point of the pods' start.
    await delay(rng.next() * 1500);
    if (round === kills / 2) {
      await stopEngine();
      stopEngine = await startEngine();
    }
    await node.stopKubelet("SIGKILL");
    await node.startKubelet();
  }

  const finished = await Promise.all(Array.from({ length: kills }, (_, round) => pods.finished(`once-${round}`)));
  const succeeded = finished
    .filter(({ status }) => status?.phase === "Succeeded")
    .map(({ metadata }) => metadata?.name);
  const runs = (await readFile(join(folder, "runs/all/log"), "utf8")).trim().split("\n");
  t.equal(new Set(runs).size, runs.length, "no pod ran twice");
  t.same(
    succeeded.filter((name = "") => !runs.includes(name)),
    [],
    "every pod that succeeded ran",
  );
  t.ok(succeeded.length >= kills - 5, `only the Docker restart fails pods: ${succeeded.length} succeeded`);
  const steady = await pods.where("steady", isReady);
  t.equal(steady.status?.containerStatuses?.[0]?.restartCount, 1, "only the Docker restart restarted a running pod");

  for (const { metadata } of await list()) await remove(metadata?.name).catch(() => undefined);
  await waitFor(async () => (await list()).length === 0 || undefined, { what: "the pods are gone" });
  const leftovers = async (): Promise<string[]> => [
    ...(await dockerClient().listContainers({ all: true })).flatMap(({ Names }) => Names),
    ...(await mountsBelow(node.dataDir, { platform })).filter((path) => !/\/node\/(memory|kubelet)$/.test(path)),
    ...(
      await Promise.all(
        ["pods", "memory", "kubelet/pods", "pod-directories", "cni/results"].map((part) =>
          readdir(join(node.dataDir, part)),
        ),
      )
    ).flat(),
    ...(await readdir(join(node.dataDir, "cni/addresses/triarch"))).filter((name) => name.startsWith("10.")),
    ...((await runCommand("ip", ["-o", "link", "show", "type", "veth"], { platform })).match(/^.+$/gm) ?? []),
  ];
  // A pod's address stays withheld for a minute.
  await waitFor(async () => (await leftovers()).length === 0 || undefined, {
    what: "the clean-up",
    timeoutMs: 120_000,
  }).catch(() => undefined);
  t.same(await leftovers(), [], "no container, mount, file, address or interface is left");
});

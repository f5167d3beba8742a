// Flannel's VXLAN network on three servers, from its own manifest, through a failover and a restore.
import { readFile, realpath } from "node:fs/promises";
import { join } from "node:path";
import type { Test } from "tap";
import { LightLab, type Runtime } from "@triarch/lab";
import { localImage, localPauseImage, runCommand, withBusyboxArchive } from "@triarch/machine";
import { systemPlatform as platform } from "@triarch/platform";
import { hostOn } from "../hosts/light-host.ts";
import { formCluster, healthy } from "../hosts/servers.ts";
import type { TestHost } from "../hosts/test-host.ts";
import { needs, needsContainers, needsKubectl, needsNamespaces } from "../support/requirements.ts";
import { assertDrillPassed, eventually } from "./add-on-cluster.ts";
import { printDiagnostics } from "./diagnostics.ts";
import { addOnProgram, imageFromBinaries, imagesIn, needsAddOns, removeImages, type ImageContent } from "./images.ts";
import { networkWorkload, webhookImage, webhookImageContent } from "./network-workload.ts";

const hostFlags = [
  "--worker",
  "--allow-faults",
  "--resolv-conf=/dev/null",
  "--kubelet-arg=cni-conf-dir=/etc/cni/net.d",
];

export async function needsFlannel(): Promise<string | false> {
  const programs = needsAddOns("flanneld", "flannel-install-conf", "flannel-cni-plugin", "flannel.yaml");
  return programs || needs(needsNamespaces(), needsContainers(), needsKubectl());
}

export async function testFlannel(t: Test, runtime: Runtime): Promise<void> {
  const servers = await startServers(t, runtime);
  const [s1] = servers;
  const readiness = () => s1.kubectl("get", "nodes", "-o", 'jsonpath={..conditions[?(@.type=="Ready")].status}');
  await eventually("three nodes", async () => (await readiness()).split(" ").length === 3 || undefined);
  await s1.kubectl("apply", "-f", await networkWorkload(s1.folder));
  await eventually("the scheduler to find no node", async () => {
    return (await s1.kubectl("get", "events", "--field-selector=reason=FailedScheduling", "-o", "name")) || undefined;
  });
  t.equal(await readiness(), "False False False", "the nodes are NotReady without their network");
  t.match(await s1.kubectl("describe", "node", s1.name), /container runtime network not ready/);

  await s1.kubectl("apply", "-f", addOnProgram("flannel.yaml"));
  await eventually("the nodes to be Ready", async () => (await readiness()) === "True True True" || undefined);
  await checkNetwork(t, servers);

  assertDrillPassed(t, (await s1.tryPatiently("drill", "run", "leader-kill", "--yes", "-o", "json")).stdout);
  await replacePods(s1);
  t.comment("after the leader's death");
  await checkNetwork(t, servers);

  const snapshot = join(s1.folder, "backup.db");
  await s1.triarch("snapshot", "save", snapshot);
  await s1.kubectl("create", "configmap", "too-late");
  await replacePods(s1);
  await Promise.all(servers.map((server) => server.stop()));
  await s1.triarch("snapshot", "restore", snapshot);
  await s1.start("server");
  await Promise.all(servers.filter((server) => server !== s1).map((server) => server.start("server")));
  await healthy(s1, servers.length);
  await t.rejects(s1.kubectl("get", "configmap", "too-late"), /NotFound/, "the cluster is restored");
  await checkNetwork(t, servers);

  await s1.stop();
  await s1.triarch("down", "--data-dir", s1.dataDir, "--delete-data");
  const { stdout } = await s1.run("sh", "-c", "grep /var/lib/kubelet /proc/self/mountinfo; ls /var/lib/kubelet/pods");
  t.equal(stdout, "", "a removed host keeps no mount or directory of a pod");
}

async function startServers(t: Test, runtime: Runtime): Promise<readonly [TestHost, TestHost, TestHost]> {
  const lab = await LightLab.create();
  t.teardown(() => lab.destroy());
  const archive = await saveImages(join(lab.folder, "images.tar"));
  const busybox = { [localImage]: {}, [localPauseImage]: { Cmd: ["sleep", "2147483647"] } };
  const servers = await withBusyboxArchive(busybox, async (base) => {
    const add = async (index: number) =>
      hostOn(
        await lab.addMachine({ name: `s${index}`, address: `192.0.2.1${index}`, runtime, images: [base, archive] }),
      );
    return [await add(1), await add(2), await add(3)] as const;
  });
  // Tear-downs run in reverse order.
  t.teardown(async () => {
    if (!t.passing()) await printDiagnostics((...args) => servers[0].kubectl(...args));
  });
  await formCluster(
    servers,
    () => [...hostFlags, `--runtime=${runtime === "docker" ? "docker" : "cri"}`],
    "--pod-routing=none",
  );
  return servers;
}

async function saveImages(archive: string): Promise<string> {
  const plugin = { programs: { "/flannel": addOnProgram("flannel-cni-plugin") } };
  const images = new Map([[webhookImage, webhookImageContent]]);
  for (const tag of imagesIn(await readFile(addOnProgram("flannel.yaml"), "utf8"))) {
    images.set(tag, tag.includes("cni-plugin") ? plugin : await daemonImage());
  }
  try {
    for (const [tag, content] of images) await imageFromBinaries(tag, content);
    await runCommand("docker", ["save", "--output", archive, ...images.keys()], { timeoutMs: 300_000, platform });
  } finally {
    await removeImages([...images.keys()]);
  }
  return archive;
}

/** With this machine's iptables, which uses the same kernel interface as the hosts' own rules. */
async function daemonImage(): Promise<ImageContent> {
  const iptables = await realpath((await runCommand("sh", ["-c", "command -v iptables"], { platform })).trim());
  const extensions = (await runCommand("sh", ["-c", "ls -d /usr/lib/*/xtables"], { platform })).trim();
  const names = ["iptables", "iptables-restore", "iptables-save", "ip6tables", "ip6tables-restore", "ip6tables-save"];
  const programs = {
    "/opt/bin/flanneld": addOnProgram("flanneld"),
    "/opt/bin/install-conf": addOnProgram("flannel-install-conf"),
    ...Object.fromEntries(names.map((name) => [`/usr/local/bin/${name}`, iptables])),
  };
  return { programs, files: { [extensions]: extensions } };
}

/** New pods need the network plugin again. */
async function replacePods(server: TestHost): Promise<void> {
  await server.kubectl("delete", "pods", "--all");
}

async function checkNetwork(t: Test, servers: readonly [TestHost, ...TestHost[]]): Promise<void> {
  const [s1] = servers;
  const column = async (field: string): Promise<readonly string[]> =>
    (await s1.kubectl("get", "pods", "-l", "app=web", "-o", `jsonpath={.items[*].${field}}`)).split(" ");
  const names = servers.map(({ name }) => name);
  for (const index of names.keys()) {
    const seen = await eventually("a pod to reach all others", async () => {
      const [pods, addresses] = [await column("metadata.name"), await column("status.podIP")];
      if (addresses.length !== names.length) return undefined;
      const script = 'for host; do timeout 3 wget -q -O - "http://$host:8080"; done';
      const targets = [...addresses, "web", "web.default.svc.cluster.local"];
      return (await s1.kubectl("exec", pods[index] ?? "", "--", "sh", "-ec", script, "sh", ...targets)).split("\n");
    });
    t.same(seen.slice(0, names.length).toSorted(), names, "a pod reaches those of every node");
    t.match(seen.slice(names.length), [/^s\d$/, /^s\d$/], "and a Service by its names");
  }
  for (const server of servers) {
    const own = `--server=https://${server.address}:6443`;
    const rejection = await eventually(`${server.name} to reach the webhook`, () =>
      server.kubectl(own, "create", "resourcequota", "any").catch((error: Error) => {
        if (!error.message.includes("denied the request")) throw error;
        return error.message;
      }),
    );
    t.match(rejection, "rejected by the webhook", `the API server of ${server.name} calls a webhook`);
    t.match((await server.run("ip", "route")).stdout, "dev flannel.1", "the routes are Flannel's");
  }
}

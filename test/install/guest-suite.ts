// Follows the install guide in a virtual machine, then disrupts it. A failure prints the end of the guest's logs.
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import t, { type Test } from "tap";
import type { Pod } from "@triarch/apimachinery";
import { withBusyboxArchive } from "@triarch/machine";
import { findKubectl } from "../../tools/test/client-programs.ts";
import { top } from "../support/cluster.ts";
import { needs, needsKubectl } from "../support/requirements.ts";
import { until } from "../support/until.ts";
import { buildDeb } from "./build-packages.ts";
import { Guest, guestAddress, needsGuest, patienceMs } from "./guest.ts";
import { attempt } from "./run.ts";

const kubectlProgram = await findKubectl(top);
const timeout = 5_300_000;
const image = "triarch/busybox:local";
const runtimes = {
  docker: { unit: "docker", name: /^docker:/, firstPort: 19_643 },
  cri: { unit: "containerd", name: /^containerd:/, firstPort: 19_645 },
};

let guest: Guest;
let upgrades = 0;

/** kubectl allows 10 s of real time for a handshake. Nothing has been sent by then, so the command is repeated. */
async function kubectl(...args: string[]): Promise<string> {
  const flags = ["--kubeconfig", join(guest.folder, "kubeconfig"), "--cache-dir", join(guest.folder, "cache")];
  const { code, stdout, stderr } = await until("a handshake", patienceMs, async () => {
    const result = await attempt(kubectlProgram ?? "", [...flags, ...args], 300_000);
    return result.code !== 0 && result.stderr.includes("TLS handshake timeout") ? undefined : result;
  });
  if (code !== 0) throw new Error(`kubectl ${args.join(" ")}: ${stderr}`);
  return stdout.trim();
}

/** Pauses after each failure, because the attempts take the guest's only processor. */
function eventually<T>(what: string, look: () => Promise<T | undefined>): Promise<T> {
  return until(what, patienceMs / 2, async () => {
    let found: T | undefined;
    try {
      found = await look();
      return found;
    } finally {
      if (found === undefined) await delay(10_000);
    }
  });
}

async function create(...items: object[]): Promise<void> {
  const file = join(guest.folder, "objects.json");
  await writeFile(file, JSON.stringify({ apiVersion: "v1", kind: "List", items }));
  await kubectl("create", "--validate=false", "-f", file);
}

function podSpec(name: string, script: string, container: object, spec: object): object {
  return { containers: [{ name, image, command: ["sh", "-c", script], ...container }], ...spec };
}

function createPod(name: string, script: string, container: object, spec: object): Promise<void> {
  return create({ apiVersion: "v1", kind: "Pod", metadata: { name }, spec: podSpec(name, script, container, spec) });
}

function podWhen(name: string, holds: (status: NonNullable<Pod["status"]>) => boolean): Promise<Pod> {
  return eventually(`pod ${name}`, async () => {
    const pod = JSON.parse(await kubectl("get", "pod", name, "-o", "json")) as Pod;
    if (!holds(pod.status ?? {})) throw new Error(JSON.stringify(pod.status));
    return pod;
  });
}

/** Each start of the container appends a line to its volume, which it serves. */
function served(): Promise<string> {
  return eventually("the Service", () => guest.run("curl -fsS -m 10 http://10.96.0.80/starts"));
}

/** Waits until the host works again, and checks that `marker` still exists. @returns the starts of the container */
async function recovered(t: Test, marker: string): Promise<string> {
  await eventually("the unit", () => guest.run("systemctl is-active triarch-server"));
  t.equal(await eventually("the API", () => kubectl("get", "configmap", marker, "-o", "name")), `configmap/${marker}`);
  const viaDns = ["exec", "deployment/web", "--", "wget", "-qO-", "http://web.default.svc.cluster.local/kept"];
  t.equal(
    await eventually("DNS and the Service from a pod", () => kubectl(...viaDns)),
    "data",
    "a pod reaches the Service",
  );
  return served();
}

async function disrupt(t: Test, marker: string, action: () => Promise<unknown>): Promise<boolean> {
  const before = await served();
  await kubectl("create", "configmap", marker);
  await action();
  const after = await recovered(t, marker);
  t.equal(after.slice(0, before.length), before, "the volume has all earlier data");
  return after === before;
}

async function install(t: Test, runtime: string, name: RegExp): Promise<void> {
  await guest.run("echo vm.nr_hugepages=8 >/etc/sysctl.d/huge.conf; sysctl --load /etc/sysctl.d/huge.conf");
  const output = await guest.run(`triarch service install server --cluster-init --worker --runtime ${runtime}`);
  t.match(output, "The server guest is ready");
  await writeFile(join(guest.folder, "kubeconfig"), await guest.run(`triarch kubeconfig --server ${guest.apiUrl}`));
  t.match(await kubectl("get", "node", "guest", "-o", "jsonpath={.status.nodeInfo.containerRuntimeVersion}"), name);
  const scores = "for pid in $(pgrep -f '^/usr/lib/triarch/'); do cat /proc/$pid/oom_score_adj; done | sort -u";
  t.equal(await guest.run(scores), "-999", "the control plane is protected from the OOM killer");
}

/** The guest has no registry, so containerd gets a stand-in for its sandbox image. The kubelet builds the workload's. */
async function importImages(): Promise<void> {
  const sandboxImage = /sandbox_image = "(.+)"/.exec(await guest.run("containerd config dump"))?.[1] ?? "";
  const images = { [sandboxImage]: { Cmd: ["sleep", "2147483647"] } };
  await withBusyboxArchive(images, (archive) => guest.copyIn(archive, "/root/images.tar"));
  await guest.run("triarch image import /root/images.tar");
}

async function workload(t: Test): Promise<void> {
  const script = `[ -e /data/kept ] || echo data >/data/kept; cat /proc/sys/kernel/random/uuid >>/data/starts; sync
    trap exit TERM; httpd -f -p 8080 -h /data & wait`;
  const container = {
    volumeMounts: [{ name: "data", mountPath: "/data" }],
    resources: { limits: { memory: "64Mi", cpu: "500m" } },
  };
  const volumes = [{ name: "data", persistentVolumeClaim: { claimName: "web" } }];
  const [metadata, labels] = [{ name: "web" }, { app: "web" }];
  const template = { metadata: { labels }, spec: podSpec("web", script, container, { volumes }) };
  const claim = { accessModes: ["ReadWriteOnce"], resources: { requests: { storage: "1Mi" } } };
  const service = { selector: labels, clusterIP: "10.96.0.80", ports: [{ port: 80, targetPort: 8080 }] };
  await create(
    { apiVersion: "v1", kind: "PersistentVolumeClaim", metadata, spec: claim },
    { apiVersion: "apps/v1", kind: "Deployment", metadata, spec: { selector: { matchLabels: labels }, template } },
    { apiVersion: "v1", kind: "Service", metadata, spec: service },
  );
  await kubectl("create", "configmap", "first");
  await recovered(t, "first");
  const limits = await kubectl(
    "exec",
    "deployment/web",
    "--",
    "cat",
    "/sys/fs/cgroup/memory.max",
    "/sys/fs/cgroup/cpu.max",
  );
  t.equal(limits, `${64 * 2 ** 20}\n50000 100000`, "cgroup v2 has the limits");
}

/** Docker has the systemd driver here, and containerd its default, cgroupfs. */
async function cgroupsAndHugePages(t: Test, hasSlices: boolean): Promise<void> {
  const burstable = `/sys/fs/cgroup/${hasSlices ? "kubepods.slice/kubepods-burstable.slice" : "kubepods/burstable"}`;
  const allocatable = await kubectl("get", "node", "guest", "-o", "jsonpath={.status.allocatable.hugepages-2Mi}");
  t.equal(allocatable, "16Mi");
  const script = "for name in a b c; do fallocate -l 2M /huge/$name && echo $name; done 2>/dev/null; sleep 9999";
  const container = {
    resources: { requests: { cpu: "250m" }, limits: { memory: "32Mi", "hugepages-2Mi": "4Mi" } },
    volumeMounts: [{ name: "huge", mountPath: "/huge" }],
  };
  const volumes = [{ name: "huge", emptyDir: { medium: "HugePages" } }];
  await createPod("huge", script, container, { volumes, terminationGracePeriodSeconds: 1 });
  const { metadata } = await podWhen("huge", ({ phase }) => phase === "Running");
  await eventually("the third file", () => kubectl("exec", "huge", "--", "ls", "/huge/c"));
  t.equal(await kubectl("logs", "huge"), "a\nb", "the third page is over the limit");
  const uid = metadata?.uid ?? "";
  const slice = `${burstable}/${hasSlices ? `kubepods-burstable-pod${uid.replaceAll("-", "_")}.slice` : `pod${uid}`}`;
  const files = `${slice}/memory.max ${slice}/hugetlb.2MB.max ${slice}/cpu.weight ${burstable}/cpu.weight`;
  const expected = [32 * 2 ** 20, 4 * 2 ** 20, 10, 10].join("\n");
  t.equal(await guest.run(`cat ${files}`), expected);
  t.equal(await guest.run(`systemctl daemon-reload; cat ${files}`), expected, "systemd keeps them");
  await kubectl("delete", "pod", "huge");
  const left = `[ ! -e ${slice} ]; cat ${burstable}/cpu.weight /sys/kernel/mm/hugepages/hugepages-2048kB/free_hugepages`;
  t.equal(await guest.run(left), "1\n8", "its weight and its pages are released");
}

async function limitsAndEviction(t: Test): Promise<void> {
  const never = { restartPolicy: "Never", terminationGracePeriodSeconds: 1 };
  await createPod(
    "hungry",
    "exec dd if=/dev/zero of=/dev/null bs=100M",
    { resources: { limits: { memory: "32Mi" } } },
    never,
  );
  const volumes = [{ name: "small", emptyDir: { sizeLimit: "1Mi" } }];
  const mounts = { volumeMounts: [{ name: "small", mountPath: "/small" }] };
  await createPod("full", "dd if=/dev/zero of=/small/file bs=1M count=4; sleep 9999", mounts, { ...never, volumes });
  const hungry = await podWhen("hungry", ({ phase }) => phase === "Failed");
  t.equal(hungry.status?.containerStatuses?.[0]?.state?.terminated?.reason, "OOMKilled");
  t.equal((await podWhen("full", ({ phase }) => phase === "Failed")).status?.reason, "Evicted");
  await kubectl("delete", "pod", "hungry", "full", "--wait=false");
}

async function importedImage(t: Test): Promise<void> {
  const imported = "example.test/imported:1";
  await guest.run(`tar -C /usr/bin -c busybox | docker import - ${imported}; docker save -o image.tar ${imported}
    docker rmi ${imported}; triarch image import image.tar`);
  const command = ["/busybox", "sh", "-c", "ulimit -n; /busybox cat /proc/self/cgroup"];
  const container = { image: imported, command, securityContext: { privileged: true } };
  await createPod("privileged", "", container, { restartPolicy: "Never" });
  await podWhen("privileged", ({ phase }) => phase === "Succeeded");
  const [openFilesMax, cgroup] = (await kubectl("logs", "privileged")).split("\n");
  t.ok(Number(openFilesMax) > 1024, `${openFilesMax} files may be open`);
  t.match(cgroup, /^0::\/kubepods(\.slice)?\//, "it sees the host's cgroups");
}

/** A second unit on the same machine, with simulated containers. */
async function agentJoins(t: Test): Promise<void> {
  await guest.run("ip address replace 10.0.2.16/32 dev lo");
  const token = await guest.run("triarch token create");
  const command = `triarch service install agent --join https://${guestAddress}:6443 --token ${token} --name second \
    --bind-address 10.0.2.16 --kubelet-port 10260 --runtime hollow --data-dir /var/lib/second`;
  const failed = await guest.try(`${command} --kubelet-arg tls-cert=/missing.crt`);
  t.match(failed, { code: 1, stderr: /kubelet keeps exiting[^]*missing.crt[^]*the join was rolled back/ });
  t.equal(await guest.run("ls /etc/systemd/system | grep triarch"), "triarch-server.service");
  t.match(await guest.run(command), "The agent second is ready");
  await guest.run(
    "triarch service uninstall agent; triarch down --data-dir /var/lib/second --delete-data --delete-volumes",
  );
  await guest.run("ip address del 10.0.2.16/32 dev lo");
  await kubectl("delete", "node", "second");
}

async function upgrade(t: Test): Promise<void> {
  const mainPid = (): Promise<string> => guest.run("systemctl show --property=MainPID --value triarch-server");
  const before = await mainPid();
  await guest.copyIn(await buildDeb(guest.folder, `1.0.${++upgrades}`), "/root/next.deb");
  t.match(await guest.run("apt-get install -y /root/next.deb"), "keeps its version");
  t.equal(await mainPid(), before, "the package restarts nothing");
  // Only the package's version is new, so `triarch upgrade` would have nothing to do.
  await guest.run("systemctl restart --no-block triarch-server");
  t.not(
    await eventually("the restart", async () => ([before, "0"].includes(await mainPid()) ? undefined : mainPid())),
    before,
  );
}

async function removal(t: Test): Promise<void> {
  await guest.run("triarch service uninstall; triarch down --data-dir /var/lib/triarch --delete-data --delete-volumes");
  const leftOvers = `docker ps -aq; ctr -n k8s.io containers list -q; iptables-save | grep -E 'KUBE|TRIARCH' || true
    grep triarch /proc/mounts || true; ls -d /var/lib/triarch /var/cache/triarch 2>/dev/null || true`;
  t.equal(await guest.run(leftOvers), "");
}

async function installPackage(t: Test): Promise<void> {
  const [deb] = await Promise.all([buildDeb(guest.folder, "1.0.0"), guest.boot()]);
  await guest.copyIn(deb, "/root/triarch.deb");
  await guest.run("apt-get install -y /root/triarch.deb; systemctl start docker");
  t.match(await guest.run("stat -fc %T /sys/fs/cgroup; iptables --version"), /cgroup2fs\n.*nf_tables/);
  t.match(await guest.run("triarch doctor"), /Docker Engine +ok/);
  t.comment(await guest.run("uname -r; systemctl --version | head -1; dockerd --version; containerd --version"));
}

async function steps(t: Test, runtime: keyof typeof runtimes): Promise<void> {
  const { unit, name, firstPort } = runtimes[runtime];
  guest = await Guest.create(firstPort);
  t.teardown(() => guest.destroy());
  const step = async (name: string, body: (t: Test) => Promise<unknown>): Promise<void> => {
    const result = await t.test(name, { timeout }, body);
    const logs = "journalctl -n 60 --no-pager -u 'triarch-*'; tail -n 25 /var/lib/triarch/logs/*.log";
    if (result?.ok !== true) t.comment((await guest.try(logs)).stdout);
  };
  await step("the package installs, and doctor finds no failure", installPackage);
  await step("service install", (t) => install(t, runtime, name));
  if (!t.passing()) return;
  if (runtime === "cri") await importImages();
  await step("a Service, DNS and limits", workload);
  if (!t.passing()) return;
  await step("QoS cgroups and huge pages", (t) => cgroupsAndHugePages(t, runtime === "docker"));
  await step("a power cut", (t) => disrupt(t, "power", () => guest.cutPower().then(() => guest.boot())));
  await step("a reboot", (t) => disrupt(t, "reboot", () => guest.reboot()));
  await step("a package upgrade", async (t) => {
    t.ok(await disrupt(t, "upgrade", () => upgrade(t)), "the container kept running");
  });
  await step("an OOM kill and an eviction", limitsAndEviction);
  await step("a privileged pod from an imported image", importedImage);
  if (runtime === "docker") await step("service install reports the result of a join", agentJoins);
  await step("doctor --cluster", async (t) => t.match(await guest.run("triarch doctor --cluster"), /DNS +ok/));
  await step("a restart of the unit", async (t) => {
    const restart = (): Promise<string> => guest.run("systemctl restart triarch-server");
    t.ok(await disrupt(t, "restart", restart), "the container kept running");
  });
  await step("a restart of the engine", (t) => disrupt(t, "engine", () => guest.run(`systemctl restart ${unit}`)));
  await step("removal", removal);
}

/** One guest per process. Without KVM it takes one core for most of an hour. */
export async function testGuest(runtime: keyof typeof runtimes): Promise<void> {
  const skip = await needs(needsGuest(), needsKubectl());
  t.setTimeout(timeout);
  await t.test(`Debian 13 with --runtime ${runtime}`, { timeout, skip }, (t) => steps(t, runtime));
}

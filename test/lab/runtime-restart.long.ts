// What pods get from the machine's own runtime: they outlive its restart, have k3s's limit on open files, and their images
// are watched where they are.
import t, { type Test } from "tap";
import { needsLab } from "@triarch/lab";
import { hostNames, localImage } from "@triarch/machine";
import { patienceMs } from "../hosts/test-host.ts";
import { needs, needsKubectl } from "../support/requirements.ts";
import { until } from "../support/until.ts";
import { HostLab } from "./host-lab.ts";
import { dataDir, type LabHost } from "./lab-host.ts";
import { apply, awaitResponse, startWebPod } from "./web-pod.ts";
import { awaitCommitments } from "./writers.ts";

const timeout = 1_200_000;
const skip = await needs(needsLab(), needsKubectl());
const stopDocker = "systemctl stop docker.socket docker.service";
const isLiveRestoreOn = "docker info --format '{{.LiveRestoreEnabled}}'";
const database = `
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db}
spec:
  selector: {matchLabels: {app: db}}
  template:
    metadata: {labels: {app: db}}
    spec:
      containers:
        - name: main
          image: ${localImage}
          command: [sleep, "77777"]
          livenessProbe: {exec: {command: ["true"]}, periodSeconds: 1, timeoutSeconds: 30, failureThreshold: 1}`;

async function startDatabase(host: LabHost): Promise<string> {
  await apply(host, database);
  return until("the database", patienceMs, () => host.run("pgrep -xf 'sleep 77777'"));
}

async function assertOpenFiles(t: Test, host: LabHost): Promise<void> {
  const highest = await host.run("ulimit -Hn 1048576 2>/dev/null || true; ulimit -Hn");
  t.equal(
    (await host.kubectl("exec", "web", "--", "grep", "open files", "/proc/1/limits")).match(/\d+/)?.[0],
    highest.trim(),
  );
}

t.setTimeout(3 * timeout);
t.test("Docker with containerd's store on another disk", { timeout, skip }, async (t) => {
  const lab = await HostLab.of(t);
  const config = '{"features": {"containerd-snapshotter": true}}';
  const host = await lab.addHost("s1", "192.0.2.11", { prepare: (disk) => disk.write(hostNames.dockerConfig, config) });
  await host.run(`${stopDocker} containerd; mkdir /srv/images; mount -t tmpfs -o size=333m images /srv/images
    printf 'version = 2\\nroot = "/srv/images"\\n' >/etc/containerd/config.toml; systemctl start docker`);
  await host.run("triarch service install server --cluster-init --worker");
  await startWebPod(host);
  const pid = await startDatabase(host);
  await assertOpenFiles(t, host);
  t.match(await host.run("systemctl show --property=TimeoutStopUSec 'docker-*.scope'"), "=10s", "a sandbox ends soon");

  for (const restart of ["systemctl restart docker", `${stopDocker} containerd; sleep 15; systemctl start docker`]) {
    await host.run(restart);
    await until("exec", patienceMs, () => host.kubectl("exec", "db-0", "--", "true"));
    await host.kubectl("wait", "--for=condition=Ready", "--timeout=120s", "node/s1", "pod/web", "pod/db-0");
    t.ok(await awaitResponse(lab, `${host.address}:30080`), `the Service responds after ${restart}`);
    t.equal(await host.run("pgrep -xf 'sleep 77777'"), pid, "the same process runs");
    t.equal((await host.kubectl("get", "pods", "-o", "jsonpath={..restartCount}")).trim(), "0 0");
  }

  await host.run("fallocate --length $(($(df --output=avail /srv/images | tail -n 1) - 4096))K /srv/images/filler");
  t.match((await host.try("doctor")).stdout, "the disk of /srv/images/");
  await host.kubectl("wait", "--for=condition=DiskPressure", "--timeout=120s", "node/s1");

  await host.run(`triarch service uninstall; triarch down --data-dir ${dataDir}`);
  t.equal((await host.run(`cat ${hostNames.dockerConfig}`)).trim(), config, "the file is as it was");
  t.match(await host.run(isLiveRestoreOn), "false", "and so is the engine");
});

t.test("while Docker is down", { timeout, skip }, async (t) => {
  const lab = await HostLab.of(t);
  const [server, agent, other] = [
    await lab.addHost("s1", "192.0.2.11"),
    await lab.addHost("a1", "192.0.2.21"),
    await lab.addHost("a2", "192.0.2.22"),
  ];
  await server.run("triarch service install server --cluster-init --node-failover 10s --worker");
  const [token = ""] = (await server.triarch("token", "create", "--role", "agent")).split("\n");
  for (const host of [agent, other])
    await host.triarch("service", "install", "agent", "--join", server.url, "--token", token);
  await server.kubectl("cordon", "s1", "a2");
  await apply(server, database);
  const runsOn = async (host: LabHost) => (await host.machine.attempt("pgrep -xf 'sleep 77777'")).exitCode === 0;
  await until("the database", patienceMs, async () => (await runsOn(agent)) || undefined);
  await server.kubectl("uncordon", "a2");
  await awaitCommitments(server, 3);

  await agent.run(stopDocker);
  t.ok(await runsOn(agent), "a pod runs on");
  await agent.machine.unplug();
  await until("the successor", patienceMs, async () => (await runsOn(other)) || undefined);
  t.notOk(await runsOn(agent), "a fenced node has stopped it before its successor starts");

  await other.run(`${stopDocker}; triarch service uninstall; triarch down --data-dir ${dataDir} --delete-data`);
  t.notMatch(await other.run("cat /proc/*/cgroup || true"), "kubepods", "an uninstallation leaves no pod");
  t.match(await other.run(`test ! -e ${hostNames.dockerConfig}; systemctl start docker; ${isLiveRestoreOn}`), "false");
});

t.test("the limit on open files on containerd", { timeout, skip }, async (t) => {
  const lab = await HostLab.of(t);
  const host = await lab.addHost("s1", "192.0.2.11", { runtime: "containerd" });
  await host.run("triarch service install server --cluster-init --worker");
  await startWebPod(host);
  await assertOpenFiles(t, host);
  t.comment(await host.run("containerd --version; grep 'open files' /proc/$(pidof containerd)/limits"));
});

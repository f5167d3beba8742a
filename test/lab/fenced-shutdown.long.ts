// A machine that shuts down gives a fenced pod its image's stop signal and 30 s, although Docker would kill it after 10 s.
import t from "tap";
import { needsLab } from "@triarch/lab";
import { localImage } from "@triarch/machine";
import { patienceMs } from "../hosts/test-host.ts";
import { needs, needsKubectl } from "../support/requirements.ts";
import { until } from "../support/until.ts";
import { HostLab } from "./host-lab.ts";
import { dataDir } from "./lab-host.ts";

const timeout = 1_200_000;
/** Longer than the share that ordinary pods get beside a critical one. */
const stopSeconds = 22;
const script = `trap "sleep ${stopSeconds}; echo stopped >>/data/log; exit" USR1; echo started >>/data/log; sleep 9999 & wait`;
const image = "example.test/db:1";
const database = `
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db}
spec:
  selector: {matchLabels: {app: db}}
  template:
    metadata: {labels: {app: db}, annotations: {triarch.dev/fence: in-place}}
    spec:
      volumes: [{name: data, hostPath: {path: /srv/db, type: DirectoryOrCreate}}]
      containers:
        - name: main
          image: ${image}
          command: [sh, -c, '${script}']
          volumeMounts: [{name: data, mountPath: /data}]
`;
const criticalPod = `
apiVersion: v1
kind: Pod
metadata: {name: critical, namespace: kube-system}
spec:
  priorityClassName: system-node-critical
  terminationGracePeriodSeconds: 1
  containers: [{name: main, image: "${localImage}", command: [sleep, "9999"]}]
`;

t.setTimeout(timeout);
t.test("a fenced pod's grace at a shutdown", { timeout, skip: await needs(needsLab(), needsKubectl()) }, async (t) => {
  const lab = await HostLab.of(t);
  const host = await lab.addHost("s1", "192.0.2.11");
  const logAtStart = (count: number): Promise<string[]> =>
    until(`start ${count} of the pod`, patienceMs, async () => {
      const lines = (await host.run("cat /srv/db/log")).split("\n");
      return lines.filter((line) => line === "started").length === count ? lines : undefined;
    });
  await host.run("triarch service install server --cluster-init --node-failover 10s --worker");
  await host.run(
    `kubectl apply -f - <<<"$CRITICAL_POD"
    kubectl wait --for=condition=Ready --timeout=300s -n kube-system pod/critical
    docker commit --change 'STOPSIGNAL SIGUSR1' "$(docker create ${localImage} sh)" ${image}
    kubectl apply -f - <<<"$DATABASE"`,
    { KUBECONFIG: `${dataDir}/kubeconfig`, CRITICAL_POD: criticalPod, DATABASE: database },
  );
  await logAtStart(1);
  t.match(await host.run("systemd-inhibit --list"), "Stopping pods");
  await host.machine.shutDown();
  await host.machine.powerOn();
  t.same(await logAtStart(2), ["started", "stopped", "started"], "with logind");
  await host.run("systemctl mask --now systemd-logind");
  await host.machine.shutDown();
  await host.machine.powerOn();
  t.same((await logAtStart(3)).slice(2), ["started", "stopped", "started"], "without logind");
  await host.run(`triarch service uninstall; triarch down --data-dir ${dataDir}`);
  t.equal(await host.run("find /run -maxdepth 4 -name 'triarch-live-*' -o -name triarch.conf"), "", "nothing is left");
});

// A volume goes to an agent behind a home router and back, through WireGuard. That agent has no open port.
import t from "tap";
import { needsLab } from "@triarch/lab";
import { localImage } from "@triarch/machine";
import { needs, needsKubectl } from "../support/requirements.ts";
import { until } from "../support/until.ts";
import { HostLab } from "./host-lab.ts";
import { dataDir } from "./lab-host.ts";
import { startWireGuardGo, wireGuardShape } from "./wireguard.ts";

const [timeout, patienceMs, pollMs] = [1_800_000, 300_000, 2_000];
const labels = { app: "files" };
const container = {
  name: "main",
  image: localImage,
  command: ["sleep", "1000000"],
  volumeMounts: [{ name: "data", mountPath: "/data" }],
};
const claim = { accessModes: ["ReadWriteOnce"], resources: { requests: { storage: "100Mi" } } };
const statefulSet = {
  apiVersion: "apps/v1",
  kind: "StatefulSet",
  metadata: { name: "files" },
  spec: {
    selector: { matchLabels: labels },
    template: { metadata: { labels }, spec: { terminationGracePeriodSeconds: 1, containers: [container] } },
    volumeClaimTemplates: [{ metadata: { name: "data" }, spec: claim }],
  },
};

t.setTimeout(timeout);
t.test("a standby behind a router", { timeout, skip: await needs(needsLab(), needsKubectl()) }, async (t) => {
  const lab = await HostLab.of(t, {
    network: "sites",
    sites: [
      { name: "open", nat: "none" },
      { name: "home", nat: "home-router" },
    ],
    links: [{ between: ["open", "home"], roundTripMs: 30 }],
  });
  const shape = { ...wireGuardShape, canStall: true, hasLoopDevices: true };
  const [s1, h1] = [await lab.addHost("s1", { site: "open" }, shape), await lab.addHost("h1", { site: "home" }, shape)];
  for (const host of [s1, h1]) await host.run(startWireGuardGo);
  await s1.run("triarch service install server --cluster-init --worker --pod-routing wireguard");
  const token = await s1.triarch("token", "create", "--role", "agent");
  await h1.triarch("service", "install", "agent", "--join", s1.url, "--token", token, "--behind-router");
  const variables = { KUBECONFIG: `${dataDir}/kubeconfig`, MANIFEST: JSON.stringify(statefulSet) };
  await s1.run('kubectl apply -f - <<<"$MANIFEST"', variables);

  const inPod = (script: string) =>
    until("the pod", patienceMs, () => s1.kubectl("exec", "files-0", "--", "sh", "-ec", script), pollMs);
  const nodeOfPod = () => s1.kubectl("get", "pod", "files-0", "-o", "jsonpath={.spec.nodeName}");
  const hasStandby = async () => /data-files-0 .* \w1, \d+s behind/.exec(await s1.triarch("volume", "list"))?.[0];
  for (const round of [1, 2]) {
    await until("a standby", patienceMs, hasStandby, pollMs);
    const sums = await inPod(`head -c 10000000 /dev/urandom >/data/${round}; sha256sum /data/*`);
    const left = await nodeOfPod();
    await s1.kubectl("drain", left, "--ignore-daemonsets", "--timeout=300s");
    t.equal(await inPod("sha256sum /data/*"), sums, `it has left ${left} with every write`);
    t.not(await nodeOfPod(), left);
    await s1.kubectl("uncordon", left);
  }
});

// The chart kube-prometheus-stack and its operator on installed servers, with deploy/monitoring/values.yaml.
import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { join } from "node:path";
import t, { type Test } from "tap";
import { LightLab } from "@triarch/lab";
import { localImage, localPauseImage, withBusyboxArchive } from "@triarch/machine";
import { hostOn } from "../hosts/light-host.ts";
import { formCluster } from "../hosts/servers.ts";
import type { TestHost } from "../hosts/test-host.ts";
import { needs, needsContainers, needsHelm, needsKubectl, needsNamespaces } from "../support/requirements.ts";
import { until } from "../support/until.ts";
import { addOnTimeoutMs } from "./add-on-cluster.ts";
import { printDiagnostics } from "./diagnostics.ts";
import { needsAddOns } from "./images.ts";
import {
  alertmanagerProgram,
  chartArchive,
  chartPrograms,
  installChart,
  release,
  saveChartImages,
} from "./monitoring-chart.ts";
import { prometheusProgram } from "./prometheus.ts";

interface Target {
  readonly labels: { readonly job: string };
  readonly scrapeUrl: string;
  readonly health: string;
  readonly lastError: string;
}

interface RuleGroup {
  readonly name: string;
  readonly rules: readonly { readonly name: string; readonly health: string; readonly state?: string }[];
}

const serverCount = Number(process.env["TRIARCH_CHART_SERVERS"] ?? 3);
const expectedTargets = {
  apiserver: serverCount,
  etcd: serverCount,
  "triarch-problems": serverCount,
  "kube-controller-manager": serverCount,
  "kube-scheduler": serverCount,
  "kube-proxy": serverCount,
  kubelet: 3 * serverCount,
  "node-exporter": serverCount,
  "kube-state-metrics": 1,
  [`${release}-alertmanager`]: 2,
  [`${release}-operator`]: 1,
  [`${release}-prometheus`]: 2,
};
/** These describe the load and the clock of the machine that runs the test. */
const machineAlerts = ["NodeCPUHighUsage", "NodeSystemSaturation", "NodeClockNotSynchronising"];

const prometheus = await prometheusProgram();
const skip =
  (prometheus === undefined && "needs micromamba") ||
  needsAddOns(chartArchive, ...chartPrograms) ||
  (!existsSync(alertmanagerProgram) && "needs the Debian package prometheus-alertmanager") ||
  needsHelm("4") ||
  (await needs(needsNamespaces(), needsContainers(), needsKubectl()));

/** The start itself can make an alert pending for the five minutes of its rate. */
const eventually = <T>(what: string, look: () => Promise<T | undefined>) => until(what, 480_000, look, 5_000);

t.setTimeout(addOnTimeoutMs);
t.test("kube-prometheus-stack", { skip, timeout: addOnTimeoutMs }, async (t) => {
  const server = await startServers(t);
  await installChart(server);
  // Until then the proxy responds with 503, which would spend the API's error budget.
  await eventually("Prometheus to be ready", async () => {
    const ready = "--output=jsonpath={.subsets[*].addresses[*].ip}";
    return (await server.kubectl("-n", "monitoring", "get", "endpoints", `${release}-prometheus`, ready)) || undefined;
  });
  const get = async <T>(path: string): Promise<T> => {
    const proxy = `/api/v1/namespaces/monitoring/services/${release}-prometheus:http-web/proxy`;
    return (JSON.parse(await server.kubectl("get", "--raw", `${proxy}/api/v1/${path}`)) as { data: T }).data;
  };

  await eventually("every target to be up", async () => {
    const { activeTargets } = await get<{ activeTargets: Target[] }>("targets?state=active");
    const down = activeTargets.filter(({ health }) => health !== "up");
    assert.deepEqual(
      down.map(({ scrapeUrl, lastError }) => `${scrapeUrl}: ${lastError}`),
      [],
    );
    const jobs = [...Map.groupBy(activeTargets, ({ labels }) => labels.job)];
    assert.deepEqual(Object.fromEntries(jobs.map(([job, targets]) => [job, targets.length])), expectedTargets);
    return true;
  });
  t.pass("every target is up");

  const sampled = `query?query=${encodeURIComponent("min(sum_over_time(up[10m])) >= 5")}`;
  await eventually("enough samples for rates", async () => (await get<{ result: object[] }>(sampled)).result[0]);
  const groups = await eventually("every rule to be evaluated, and no alert but Watchdog", async () => {
    const { groups } = await get<{ groups: RuleGroup[] }>("rules");
    const rules = groups.flatMap((group) => group.rules);
    assert.deepEqual(
      rules.filter(({ health }) => health !== "ok").map(({ name }) => name),
      [],
    );
    const active = rules.filter(({ state = "inactive" }) => state !== "inactive").map(({ name }) => name);
    assert.deepEqual(
      active.filter((name) => !machineAlerts.includes(name)),
      ["Watchdog"],
    );
    t.comment(`${rules.length} rules; pending or firing: ${active.join(", ")}`);
    return groups;
  });
  const alerts = new Set(groups.flatMap(({ rules }) => rules).map(({ name }) => name));
  for (const name of ["etcdMembersDown", "KubeSchedulerDown", "KubeControllerManagerDown", "KubeProxyDown"])
    t.ok(alerts.has(name), `${name} is loaded`);
});

async function startServers(t: Test): Promise<TestHost> {
  const lab = await LightLab.create();
  t.teardown(() => lab.destroy());
  const archive = join(lab.folder, "images.tar");
  await saveChartImages(archive, prometheus ?? "");
  const busybox = { [localImage]: {}, [localPauseImage]: { Cmd: ["sleep", "2147483647"] } };
  const servers = await withBusyboxArchive(busybox, async (base) => {
    const add = async (index: number) =>
      hostOn(
        await lab.addMachine({
          name: `s${index}`,
          address: `192.0.2.1${index}`,
          runtime: "docker",
          images: [base, archive],
        }),
      );
    const hosts: [TestHost, ...TestHost[]] = [await add(1)];
    while (hosts.length < serverCount) hosts.push(await add(hosts.length + 1));
    return hosts;
  });
  // Tear-downs run in reverse order.
  t.teardown(async () => {
    if (!t.passing()) await printDiagnostics((...args) => servers[0].kubectl(...args));
  });
  await formCluster(servers, () => ["--worker", "--resolv-conf=/dev/null", "--runtime=docker"]);
  return servers[0];
}

// A real Prometheus in a pod, set up as docs/guides/monitoring.md says, discovers and scrapes every component.
// kube-prometheus' dashboards are evaluated too.
import { join } from "node:path";
import t from "tap";
import { Agent, request } from "undici";
import { clusterPaths } from "@triarch/host-files";
import { systemPlatform as platform } from "@triarch/platform";
import { SupervisorClient } from "@triarch/supervisor";
import { kubernetesDashboards } from "../../tools/monitoring/kube-prometheus.ts";
import { coverageReport, evaluatePanels, shareWithData } from "../../tools/monitoring/panel-coverage.ts";
import { Prometheus } from "../../tools/monitoring/prometheus.ts";
import { TestCluster } from "../support/cluster.ts";
import { needs, needsContainers, needsKubectl } from "../support/requirements.ts";
import { until } from "../support/until.ts";
import { addOnProgram, imageFromBinaries, needsAddOns, removeImages } from "./images.ts";
import { installPrometheus, prometheusImage, prometheusProgram } from "./prometheus.ts";

interface Target {
  readonly scrapePool: string;
  readonly scrapeUrl: string;
  readonly health: string;
  readonly lastError: string;
}

const waitMs = 180_000;
const exportersImage = "triarch/exporters:local";
/** Longer than components cache a review, so that each has sent a POST between two scrapes. */
const measuredSeconds = 150;
const expectedTargets = {
  apiserver: 3,
  etcd: 3,
  "triarch-problems": 3,
  "kube-scheduler": 3,
  "kube-controller-manager": 3,
  "kube-proxy": 2,
  kubelet: 2,
  "kubelet-cadvisor": 2,
  "kubelet-probes": 2,
};

const program = await prometheusProgram();
const skip = (await needs(needsContainers(), needsKubectl())) || (program === undefined && "needs micromamba");
const checkout = addOnProgram("kube-prometheus");
const skipPanels = needsAddOns("kube-prometheus", "kube-state-metrics", "node_exporter");

const fixture = (name: string): string => join(import.meta.dirname, "fixtures", name);

const exporterJobs = ["kube-state-metrics", "node-exporter"].map((name) => ({
  job_name: name,
  honor_labels: true,
  kubernetes_sd_configs: [{ role: "pod", namespaces: { names: ["monitoring"] } }],
  relabel_configs: [
    { action: "keep", source_labels: ["__meta_kubernetes_pod_label_exporter"], regex: name },
    ...Object.entries(
      name === "node-exporter" ? { instance: "pod_node_name", namespace: "namespace", pod: "pod_name" } : {},
    ).map(([label, source]) => ({ source_labels: [`__meta_kubernetes_${source}`], target_label: label })),
  ],
}));

t.setTimeout(1_200_000);
t.test("Prometheus in a pod", { skip, timeout: 1_200_000 }, async (t) => {
  const cluster = await TestCluster.create({ runtime: "docker", basePort: 23_400, masters: 3, workers: 2 });
  await using resources = new AsyncDisposableStack();
  resources.defer(() => removeImages([prometheusImage, exportersImage]));
  resources.defer(() => cluster.destroy());
  await cluster.up(["--no-example"]);
  const prometheus = resources.use(await Prometheus.connect(cluster.kubeconfig));
  await installPrometheus(cluster, program ?? "", exporterJobs);
  if (skipPanels === false) {
    await prometheus.loadRules(checkout);
    const programs = ["kube-state-metrics", "node_exporter"].map(
      (name) => [`/bin/${name}`, addOnProgram(name)] as const,
    );
    await imageFromBinaries(exportersImage, { programs: Object.fromEntries(programs) });
    await cluster.mustKubectl(["apply", "-f", fixture("monitoring-exporters.yaml")]);
  }
  await cluster.mustKubectl(["apply", "-f", fixture("monitoring-workload.yaml")]);
  const targets = async (): Promise<readonly Target[]> =>
    (await prometheus.get<{ activeTargets: Target[] }>("targets")).activeTargets.filter(
      ({ scrapePool }) => scrapePool in expectedTargets,
    );
  const valueOf = (expression: string): Promise<number> =>
    until(expression, waitMs, async () => (await prometheus.query(expression))[0]).then(({ value }) =>
      Number(value[1]),
    );
  const options = { timeout: 600_000 };

  await t.test("every target is discovered and up", options, async (t) => {
    const expected = Object.entries(expectedTargets).flatMap(([pool, count]) => Array<string>(count).fill(pool));
    const found = await until("all targets to be up", waitMs, async () => {
      const all = await targets();
      const down = all.filter(({ health }) => health !== "up");
      if (down.length > 0) throw new Error(down.map((target) => `${target.scrapeUrl}: ${target.lastError}`).join("\n"));
      return all.length >= expected.length ? all : undefined;
    });
    t.strictSame(found.map(({ scrapePool }) => scrapePool).sort(), expected.sort());
  });

  await t.test("a scrape without permission is rejected", options, async (t) => {
    const dispatcher = new Agent({ connect: { ca: await cluster.readText("pki/ca.crt") } });
    t.teardown(() => dispatcher.destroy());
    const token = (await cluster.mustKubectl(["-n", "shop", "create", "token", "default"])).trim();
    const statusOf = async (url: string, bearer?: string): Promise<number> => {
      const headers = bearer === undefined ? {} : { authorization: `Bearer ${bearer}` };
      const { statusCode, body } = await request(url, { dispatcher, headers });
      await body.dump();
      return statusCode;
    };
    for (const { scrapeUrl: url } of await targets()) {
      t.ok([401, 403].includes(await statusOf(url)), `${url} without a token`);
      t.strictSame([await statusOf(url, "invalid"), await statusOf(url, token)], [401, 403], url);
    }
  });

  await t.test("the series describe the cluster", options, async (t) => {
    const db = 'namespace="shop",pod="db-0"';
    t.equal(await valueOf(`container_spec_memory_limit_bytes{${db},container="db"}`), 64 * 2 ** 20);
    t.equal(await valueOf(`container_spec_cpu_quota{${db},container="db"}`), 2_000);
    t.ok(await valueOf(`container_cpu_cfs_periods_total{${db},container="db",image!=""} > 0`));
    t.ok(await valueOf(`container_memory_working_set_bytes{${db},container=""} > 0`));
    t.ok(await valueOf(`rate(container_network_receive_bytes_total{${db},interface="eth0"}[1m]) > 0`));
    t.ok(await valueOf('prober_probe_total{container="web",probe_type="Readiness",result="successful"}'));
    t.ok(await valueOf("sum(kubeproxy_network_programming_duration_seconds_count) > 0"));
    t.equal(await valueOf("sum(etcd_server_is_leader)"), 1);
    t.equal(await valueOf('min(apiserver_resource_objects{resource="nodes"})'), 2);
    t.equal(await valueOf("count(kubernetes_build_info)"), 13);
    const empty = 'scrape_samples_scraped{metrics_path!="/metrics/probes",job!="triarch-problems"} == 0';
    t.same(await prometheus.query(empty), [], "only a node without probes and a server without problems are empty");
  });

  await t.test("dashboards have data", { ...options, skip: skipPanels }, async (t) => {
    const uptime = 'time() - min(min_over_time(timestamp(up{job="kube-proxy"})[1h:10s]))';
    // Rates and quantiles need events, so pods come and go.
    for (let replicas = 3; (await valueOf(uptime)) < measuredSeconds; replicas = 7 - replicas) {
      await cluster.mustKubectl(["-n", "shop", "scale", "deployment/web", `--replicas=${replicas}`]);
      await valueOf(`kube_deployment_status_replicas_ready{deployment="web"} == ${replicas}`);
    }
    const preferred = new Map([
      ["namespace", "shop"],
      ["pod", "db-0"],
    ]);
    const results = await evaluatePanels(kubernetesDashboards(checkout), prometheus.query, preferred);
    t.comment(coverageReport(results));
    t.ok(shareWithData(results) >= 0.9);
  });

  await t.test("a server that stops is reported as down, and a removed one is dropped", options, async (t) => {
    await new SupervisorClient(clusterPaths(cluster.dataDir), { platform }).order("stop", "m3");
    const isListedAsNotReady = async (): Promise<true | undefined> => {
      const path = "jsonpath={.subsets[0].notReadyAddresses[*].ip}";
      const addresses = await cluster.mustKubectl([
        "-n",
        "kube-system",
        "get",
        "endpoints",
        "triarch-store",
        "-o",
        path,
      ]);
      return addresses === "10.254.0.13" || undefined;
    };
    await until("m3 to be not ready", waitMs, isListedAsNotReady);
    t.equal(await valueOf('count(up{job="etcd"} == 0)'), 1);
    t.ok(await valueOf('count(triarch_problems{job="triarch-problems"} > 0)'), "the others report the problem");
    await cluster.mustTriarch(["member", "remove", "m3", "--delete-data"]);
    t.ok(
      await until("two targets", waitMs, async () => {
        return (await targets()).filter(({ scrapePool }) => scrapePool === "etcd").length === 2 || undefined;
      }),
    );
  });
});

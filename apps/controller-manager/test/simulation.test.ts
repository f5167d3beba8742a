// Runs the same workloads without faults and then under seeded faults and leader changes. Safety is checked at every pod
// event, and the end states must be equal. SEEDS=3,4 selects other seeds. A seed fixes the sequence of faults, but not
// the order in which the API server sees concurrent requests.
import t from "tap";
import { isReady, type DaemonSet, type Deployment, type Job, type Pod, type StatefulSet } from "@triarch/apimachinery";
import { seededRng } from "@triarch/base";
import { type KubeObject, namespaceIndex, type ResourceRef, resourceRefs } from "@triarch/client";
import { finishedCondition, isActive, nameOf } from "@triarch/reconcile";
import { Faults } from "./support/faults.ts";
import { preparePictures } from "./support/picture-facts.ts";
import { withVirtualCluster, type VirtualCluster } from "./support/virtual-cluster.ts";

const { deployments, daemonSets, statefulSets, jobs, cronJobs, pods: podRef } = resourceRefs;
const surgeByOne = { rollingUpdate: { maxSurge: 1, maxUnavailable: 0 } };
const containers = (image: string) => [{ name: "c", image }];
const service = (app: string) => ({
  selector: { matchLabels: { app } },
  template: { metadata: { labels: { app } }, spec: { containers: containers("img:1") } },
});
const batch = (app: string, exits: string) => ({
  template: {
    metadata: { labels: { app }, annotations: { "sim/exit": exits } },
    spec: { restartPolicy: "Never", containers: containers("img:1") },
  },
});

const services = [
  {
    name: "web",
    ref: deployments,
    size: 5,
    activeMax: 6,
    readyMin: 5,
    spec: { ...service("web"), replicas: 5, strategy: surgeByOne },
  },
  {
    name: "agent",
    ref: daemonSets,
    size: 3,
    activeMax: 4,
    readyMin: 3,
    spec: { ...service("agent"), updateStrategy: surgeByOne },
  },
  { name: "logs", ref: daemonSets, size: 3, activeMax: 3, readyMin: 2, spec: service("logs") },
  { name: "db", ref: statefulSets, size: 3, activeMax: 3, readyMin: 2, spec: { ...service("db"), replicas: 3 } },
];
const batches = [
  { name: "work", ref: jobs, activeMax: 3, spec: { ...batch("work", "0,1,0"), completions: 8, parallelism: 3 } },
  {
    name: "shards",
    ref: jobs,
    activeMax: 3,
    spec: {
      ...batch("shards", "1,0"),
      completionMode: "Indexed",
      completions: 3,
      parallelism: 3,
      backoffLimitPerIndex: 1,
    },
  },
  // Its Jobs vanish at once, so their names alone cannot prevent a second run.
  {
    name: "tick",
    ref: cronJobs,
    activeMax: 1,
    spec: {
      schedule: "* * * * *",
      concurrencyPolicy: "Forbid",
      jobTemplate: { spec: { ...batch("tick", "0"), ttlSecondsAfterFinished: 0 } },
    },
  },
];

async function simulate({ client, informers, until }: VirtualCluster, namespace: string) {
  const list = <T extends KubeObject>(ref: ResourceRef) =>
    informers.get<T>(ref).lister.byIndex(namespaceIndex, namespace);
  const podsOf = (app: string) => list<Pod>(podRef).filter((pod) => pod.metadata?.labels?.["app"] === app);
  const runs = (image: string) =>
    services.every(
      ({ name, size }) =>
        podsOf(name).length === size &&
        podsOf(name).every((pod) => isReady(pod) && pod.spec?.containers[0]?.image === image),
    );
  const violations = new Set<string>();
  const started = new Set<string>();
  const stop = new AbortController();
  let rolling = false;
  informers.get(podRef).onChange(() => {
    for (const { name, activeMax } of [...services, ...batches])
      if (podsOf(name).filter(isActive).length > activeMax) violations.add(`${name}: too many pods`);
    for (const { name, readyMin } of services)
      if (rolling && podsOf(name).filter(isActive).filter(isReady).length < readyMin)
        violations.add(`${name}: too few ready pods`);
    if (new Set(podsOf("db").map((pod) => pod.spec?.hostname)).size < podsOf("db").length)
      violations.add("two pods for one ordinal");
  }, stop.signal);
  informers.get(jobs).onChange(({ type, object }) => {
    if (type !== "added" || object.metadata?.namespace !== namespace) return;
    if (started.has(nameOf(object))) violations.add(`${nameOf(object)} ran twice`);
    started.add(nameOf(object));
  }, stop.signal);

  await client.create(resourceRefs.namespaces, { metadata: { name: namespace } });
  for (const { name, ref, spec } of [...services, ...batches])
    await client.create(ref, { metadata: { namespace, name }, spec });
  await until(() => runs("img:1"));
  rolling = true;
  for (const image of ["img:2", "img:1"]) {
    const spec = { template: { spec: { containers: containers(image) } } };
    for (const { name, ref } of services) await client.patch(ref, { namespace, name }, { spec }, { type: "strategic" });
    await until(() => runs(image));
  }
  await until(() => started.size > 2 && list<Job>(jobs).every((job) => finishedCondition(job) !== undefined));
  await client.delete(cronJobs, { namespace, name: "tick" });
  return () => {
    stop.abort();
    const byName = <T extends KubeObject>(ref: ResourceRef, facts: (object: T) => unknown) =>
      Object.fromEntries(list<T>(ref).map((object) => [nameOf(object), facts(object)]));
    return {
      violations: [...violations],
      pods: [...services, ...batches].map(({ name }) => podsOf(name).length),
      deployments: byName<Deployment>(deployments, ({ metadata, status }) => ({
        ...metadata?.annotations,
        ...status,
        conditions: undefined,
      })),
      daemonSets: byName<DaemonSet>(daemonSets, ({ status }) => status),
      statefulSets: byName<StatefulSet>(statefulSets, ({ status }) => status),
      jobs: byName<Job>(jobs, (job) => [finishedCondition(job)?.type, job.status?.succeeded, job.status?.failed]),
    };
  };
}

t.setTimeout(600_000);
const faults = new Faults();
await withVirtualCluster({ prepare: preparePictures, wrapClient: (client) => faults.wrap(client) }, async (cluster) => {
  const { time } = cluster;
  const readCalm = await simulate(cluster, "calm");
  await time.sleep(5_000);
  const expected = readCalm();
  t.hasStrict(expected, {
    pods: [5, 3, 3, 3, 9, 6, 0],
    jobs: { work: ["Complete", 8, 1], shards: ["Complete", 3, 3] },
  });
  t.strictSame(expected.violations, []);
  for (const seed of (process.env["SEEDS"] ?? "1").split(",").map(Number)) {
    const rng = seededRng(seed);
    faults.start(rng, time);
    const changeLeaders = async (): Promise<void> => {
      for (let term = 0; term < 4; term++) {
        await time.sleep(rng.int(15_000));
        await cluster.changeLeader();
      }
    };
    const [read] = await Promise.all([simulate(cluster, `seed-${seed}`), changeLeaders()]);
    faults.heal();
    await time.sleep(20_000);
    t.strictSame(read(), expected, `seed ${seed}`);
  }
  t.ok(
    Object.values(faults.injected).every((count) => count > 0),
    JSON.stringify(faults.injected),
  );
});

// The planner and the real kube-scheduler decide on the same generated pods with claims. They must agree on whether each
// fits, and on what it is allocated on the node that kube-scheduler chose. SEED and CASES select other cases.
import { isDeepStrictEqual } from "node:util";
import t from "tap";
import {
  type AllocationResult,
  type DeviceClass,
  type DeviceTaintRule,
  type Node,
  parseQuantity,
  type Pod,
  type ResourceSlice,
} from "@triarch/apimachinery";
import { seededRng, systemClock } from "@triarch/base";
import {
  type KubeClient,
  kubeClientFromFile,
  type KubeObject,
  objectKey,
  type ResourceRef,
  resourceRefs,
  splitKey,
} from "@triarch/client";
import { type Claim, DeviceInventory, isReservedForPod, podClaimKeys } from "@triarch/device-allocation";
import { systemPlatform as platform } from "@triarch/platform";
import { ClusterCache, emptyListers, Planner } from "@triarch/scheduling";
import { startTestApiServer } from "../../apps/triarch/src/testing/index.ts";
import { buildScheduler, startKubeScheduler } from "../../tools/kubernetes/release/scheduler-program.ts";
import { until } from "../support/until.ts";
import { caseNamespace, type DeviceCase, features, generateCase } from "./device-cases.ts";

const seed = Number(process.env["SEED"] ?? 1);
const caseCount = Number(process.env["CASES"] ?? 1_000);
const concurrentCases = 20;
/** The cases of one API server. kube-scheduler's work for a pod grows with the whole cluster. */
const batchSize = 250;
/** The first run builds kube-scheduler. */
const timeoutMs = 3_600_000;

t.setTimeout(timeoutMs);

const list = async <T extends KubeObject>(client: KubeClient, ref: ResourceRef): Promise<readonly T[]> =>
  (await client.list<T>(ref)).items;
const byKey = <T extends KubeObject>(objects: readonly T[]) =>
  new Map(objects.map((object) => [objectKey(object), object]));

async function create(client: KubeClient, { nodes, classes, slices, rules, claims, pod }: DeviceCase): Promise<void> {
  for (const node of nodes) await client.create(resourceRefs.nodes, node);
  for (const deviceClass of classes) await client.create(resourceRefs.deviceClasses, deviceClass);
  for (const slice of slices) await client.create(resourceRefs.resourceSlices, slice);
  for (const rule of rules) await client.create(resourceRefs.deviceTaintRules, rule);
  for (const { status, ...claim } of claims) {
    await client.create(resourceRefs.resourceClaims, claim);
    if (status)
      await client.patch(
        resourceRefs.resourceClaims,
        splitKey(objectKey(claim)),
        { status },
        { type: "merge", subresource: "status" },
      );
  }
  await client.create(resourceRefs.pods, pod);
}

/** On the objects as they are stored now, with their defaults. */
async function plannerOfCluster(client: KubeClient): Promise<Planner> {
  const [cache, inventory] = [new ClusterCache(), new DeviceInventory()];
  for (const node of await list<Node>(client, resourceRefs.nodes)) cache.setNode(node);
  for (const item of await list<DeviceClass>(client, resourceRefs.deviceClasses))
    inventory.setClass(objectKey(item), item);
  for (const item of await list<ResourceSlice>(client, resourceRefs.resourceSlices))
    inventory.catalog.setSlice(objectKey(item), item);
  for (const item of await list<DeviceTaintRule>(client, resourceRefs.deviceTaintRules))
    inventory.catalog.setRule(objectKey(item), item);
  for (const item of await list<Claim>(client, resourceRefs.resourceClaims)) inventory.setClaim(objectKey(item), item);
  return new Planner(cache, { ...emptyListers, devices: { inventory, nowMs: () => 0 } }, seededRng(1));
}

interface Verdict {
  /** Undefined if the pod does not fit. */
  readonly nodeName: string | undefined;
  readonly message: string | undefined;
  readonly claims: readonly Claim[];
  readonly pod: Pod;
}

/** A pod that waits for binding conditions has its claims and a nominated node. */
function verdictOf(pod: Pod, stored: ReadonlyMap<string, Claim>): Verdict | undefined {
  const claims = podClaimKeys(pod).flatMap((key) => stored.get(key) ?? []);
  const message = pod.status?.conditions?.find(({ status }) => status === "False")?.message;
  const results = claims.flatMap(({ status }) => status?.allocation?.devices?.results ?? []);
  const isWaiting =
    results.some(({ bindingConditions }) => bindingConditions) && claims.every((claim) => isReservedForPod(claim, pod));
  const nodeName = pod.spec?.nodeName ?? (isWaiting ? pod.status?.nominatedNodeName : undefined);
  return (nodeName ?? message) === undefined ? undefined : { nodeName, message, claims, pod };
}

/** Without what is random or only a matter of notation. */
function comparable({ devices, nodeSelector }: AllocationResult = {}): unknown {
  const results = devices?.results?.map(({ shareID, consumedCapacity = {}, ...result }) => ({
    ...result,
    isShare: shareID !== undefined,
    consumed: Object.entries(consumedCapacity).map(([name, text]) => [name, String(parseQuantity(text).nanos)]),
  }));
  return { results, config: devices?.config, nodeSelector };
}

function differenceOf(planner: Planner, pod: Pod, theirs: Verdict): object | undefined {
  const plan = planner.plan(objectKey(pod), pod);
  if (plan.kind === "unschedulable" || theirs.nodeName === undefined) {
    const agrees = plan.kind === "unschedulable" && theirs.nodeName === undefined;
    return agrees
      ? undefined
      : { ours: plan.kind === "node" ? plan.nodeName : plan.message, theirs: theirs.nodeName ?? theirs.message };
  }
  const there = planner.plan(objectKey(pod), {
    ...pod,
    spec: { containers: [], ...pod.spec, nodeName: theirs.nodeName },
  });
  if (there.kind !== "node") return { ours: there.message, theirs: theirs.nodeName };
  const extended = theirs.pod.status?.extendedResourceClaimStatus;
  const sorted = (mappings: readonly object[] = []) =>
    mappings.map((mapping) => Object.entries(mapping).sort().join()).sort();
  const ours = there.devices.map(({ claim, allocation, mappings }) => [
    comparable(allocation ?? claim.status?.allocation),
    sorted(mappings),
  ]);
  const wanted = there.devices.map(({ claim, mappings }) => {
    const name = mappings ? extended?.resourceClaimName : claim.metadata?.name;
    const allocation = theirs.claims.find(({ metadata }) => metadata?.name === name)?.status?.allocation;
    return [comparable(allocation), sorted(mappings && extended?.requestMappings)];
  });
  return isDeepStrictEqual(ours, wanted) && ours.length === theirs.claims.length ? undefined : { ours, theirs: wanted };
}

async function compareBatch(cases: readonly DeviceCase[]) {
  await using resources = new AsyncDisposableStack();
  const server = resources.adopt(await startTestApiServer({ startTimeoutMs: 300_000 }), (started) => started.stop());
  const client = await kubeClientFromFile(
    server.kubeconfigFile,
    {
      clock: systemClock,
      rng: seededRng(1),
      userAgent: "test",
    },
    { platform },
  );
  resources.defer(() => client.close());
  const labels = { "resource.kubernetes.io/admin-access": "true" };
  await client.patch(resourceRefs.namespaces, { name: caseNamespace }, { metadata: { labels } }, { type: "merge" });
  for (let first = 0; first < cases.length; first += concurrentCases) {
    await Promise.all(cases.slice(first, first + concurrentCases).map((generated) => create(client, generated)));
  }
  const planner = await plannerOfCluster(client);
  const pods = byKey(await list<Pod>(client, resourceRefs.pods));

  await startKubeScheduler(resources, server.kubeconfigFile);
  const readVerdicts = async () => {
    const current = await list<Pod>(client, resourceRefs.pods);
    const claims = byKey(await list<Claim>(client, resourceRefs.resourceClaims));
    const decided = current.flatMap((pod) => verdictOf(pod, claims) ?? []);
    if (decided.length < cases.length) throw new Error(`${decided.length} are decided`);
    return new Map(decided.map((verdict) => [objectKey(verdict.pod), verdict]));
  };
  const verdicts = await until("kube-scheduler to decide on every pod", 600_000, readVerdicts, 3_000);
  return cases.map((generated) => {
    const key = objectKey(generated.pod);
    const [pod, verdict] = [pods.get(key), verdicts.get(key)];
    if (pod === undefined || verdict === undefined) throw new Error(`pod ${key} is missing`);
    return { ...generated, fits: verdict.nodeName !== undefined, difference: differenceOf(planner, pod, verdict) };
  });
}

t.test(`${caseCount} pods with claims, from seed ${seed}`, { timeout: timeoutMs }, async (t) => {
  await buildScheduler();
  const rng = seededRng(seed);
  const cases: DeviceCase[] = [];
  while (cases.length < caseCount) {
    const generated = generateCase(`case${cases.length}`, rng);
    const { resourceClaims = [], containers = [], initContainers = [] } = generated.pod.spec ?? {};
    if (resourceClaims.length > 0 || [...containers, ...initContainers].some(({ resources }) => resources))
      cases.push(generated);
  }
  const outcomes: Awaited<ReturnType<typeof compareBatch>> = [];
  for (let first = 0; first < caseCount; first += batchSize)
    outcomes.push(...(await compareBatch(cases.slice(first, first + batchSize))));
  for (const { name, features: own, difference } of outcomes) {
    if (difference) t.comment(`${name} (${[...own].join(", ")}): ${JSON.stringify(difference)}`);
  }
  const agreed = outcomes.filter(({ difference }) => difference === undefined).length;
  t.equal(agreed, caseCount, `${agreed} of ${caseCount} agree; ${outcomes.filter(({ fits }) => fits).length} fit`);
  for (const feature of features) {
    const own = outcomes.filter((outcome) => outcome.features.has(feature));
    const fitting = own.filter(({ fits }) => fits).length;
    t.ok(fitting >= own.length / 5 && fitting <= (4 * own.length) / 5, `${feature}: ${fitting} of ${own.length} fit`);
  }
});

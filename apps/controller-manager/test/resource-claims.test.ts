// The controllers of ResourceClaims and device taints, each with only its role. The test allocates the claims.
import t from "tap";
import type { DeviceTaintRule, DeviceToleration, Pod, ResourceQuota } from "@triarch/apimachinery";
import { ApiError, type KubeClient, resourceRefs, TransportError } from "@triarch/client";
import { type Claim, claimFinalizer } from "@triarch/device-allocation";
import { withNodes } from "./support/guarded-nodes.ts";
import { withVirtualCluster } from "./support/virtual-cluster.ts";

const { pods, resourceClaims: claims, deviceTaintRules: rules } = resourceRefs;
const named = (name: string) => ({ namespace: "default", name });
const spec = { devices: { requests: [{ name: "gpu", exactly: { deviceClassName: "gpu" } }] } };
const onStatus = { type: "merge", subresource: "status" } as const;
const driver = "gpu.example.com";
t.setTimeout(110_000);

function addPod(client: KubeClient, name: string, source: object = { resourceClaimName: name }): Promise<Pod> {
  const resourceClaims = [{ name: "gpu", ...source }];
  return client.create<Pod>(pods, {
    metadata: named(name),
    spec: { containers: [{ name: "c", image: "i" }], resourceClaims },
  });
}

/** The device has the claim's name. */
async function addAllocatedClaim(
  client: KubeClient,
  name: string,
  status: object = {},
  tolerations: DeviceToleration[] = [],
) {
  await client.create(claims, { metadata: { ...named(name), finalizers: [claimFinalizer] }, spec });
  const allocation = { devices: { results: [{ request: "gpu", driver, pool: "p", device: name, tolerations }] } };
  await client.patch(claims, named(name), { status: { allocation, ...status } }, onStatus);
}

async function namesOf(client: KubeClient, ref: typeof pods): Promise<string[]> {
  return (await client.list(ref, { namespace: "default" })).items.map(({ metadata }) => metadata?.name ?? "");
}

t.test("claims are generated once, released, and charged to quotas", (t) => {
  let lostResponses = 0;
  const wrapClient = (client: KubeClient): KubeClient => ({
    ...client,
    create: async (ref, object) => {
      const created = await client.create(ref, object);
      if (ref === claims && lostResponses++ === 0) throw new TransportError("connection reset", false);
      return created;
    },
  });
  return withVirtualCluster({ wrapClient }, async ({ client, until, changeLeader }) => {
    const claimOf = (name: string) => client.get<Claim>(claims, named(name));
    await until(async () => (await namesOf(client, resourceRefs.serviceAccounts)).length > 0);
    await client.create(resourceRefs.resourceClaimTemplates, {
      metadata: named("gpu"),
      spec: { metadata: { labels: { a: "b" } }, spec },
    });
    const longName = "x".repeat(200);
    await addPod(client, longName, { resourceClaimTemplateName: "gpu" });
    await until(() => lostResponses > 0);
    await changeLeader();
    const generatedName = async () =>
      (await client.get<Pod>(pods, named(longName))).status?.resourceClaimStatuses?.[0]?.resourceClaimName;
    await until(async () => (await generatedName()) !== undefined);
    const name = (await generatedName()) ?? "";
    t.same(await namesOf(client, claims), [name], "a lost response and a new leader make no second claim");
    t.ok(name.length <= 63);
    t.match((await claimOf(name)).metadata, {
      labels: { a: "b" },
      ownerReferences: [{ kind: "Pod", controller: true }],
    });
    await client.delete(pods, named(longName), { gracePeriodSeconds: 0 });
    await until(async () => (await namesOf(client, claims)).length === 0);

    // As after a restore or a move that has left the pod out.
    await addAllocatedClaim(client, "orphan", { reservedFor: [{ resource: "pods", name: "gone", uid: "gone" }] });
    await until(async () => (await claimOf("orphan")).metadata?.finalizers?.[0] === undefined);
    t.same((await claimOf("orphan")).status, {});

    await addAllocatedClaim(client, "used");
    await addPod(client, "used");
    await until(async () => (await claimOf("used")).status?.reservedFor?.[0]?.name === "used");
    await client.delete(claims, named("used"));
    t.ok((await claimOf("used")).status?.allocation, "a deleted claim keeps its devices while its pod runs");
    await client.delete(pods, named("used"));
    await until(async () => !(await namesOf(client, claims)).includes("used"));

    await client.create(resourceRefs.deviceClasses, {
      metadata: { name: "gpu" },
      spec: { extendedResourceName: "example.com/gpu" },
    });
    const hard = {
      "gpu.deviceclass.resource.k8s.io/devices": "9",
      "requests.deviceclass.resource.kubernetes.io/gpu": "9",
      "requests.example.com/gpu": "2",
    };
    await client.create(resourceRefs.resourceQuotas, { metadata: named("q"), spec: { hard } });
    const uses = (wanted: string) =>
      until(async () => {
        const { status } = await client.get<ResourceQuota>(resourceRefs.resourceQuotas, named("q"));
        return (
          Object.keys(hard)
            .map((key) => status?.used?.[key])
            .join() === wanted
        );
      });
    await uses("1,1,1");
    const containers = [{ name: "c", image: "i", resources: { limits: { "example.com/gpu": "1" } } }];
    const { metadata } = await client.create<Pod>(pods, { metadata: named("extended"), spec: { containers } });
    const forged = {
      ...named("forged"),
      annotations: { "resource.kubernetes.io/extended-resource-claim": "true" },
      ownerReferences: [
        { apiVersion: "v1", kind: "Pod", name: "extended", uid: metadata?.uid ?? "", controller: true },
      ],
    };
    const rejection = await client.create(claims, { metadata: forged, spec }).catch((error: unknown) => error);
    t.match(
      rejection instanceof ApiError && rejection.message,
      /exceeded quota: q, requested: requests.example.com\/gpu=1, used: .*=2/,
    );
    await client.delete(claims, named("orphan"));
    await uses("0,0,1");
  });
});

t.test("a NoExecute taint evicts the pods that do not tolerate it, and a rule reports that", (t) =>
  withVirtualCluster({}, async ({ client, until, time }) => {
    await until(async () => (await namesOf(client, resourceRefs.serviceAccounts)).length > 0);
    const toleration = { key: "broken", operator: "Exists", effect: "NoExecute" };
    const tolerations = {
      plain: [],
      patient: [{ ...toleration, tolerationSeconds: 30 }],
      tolerant: [toleration],
      published: [],
    };
    for (const [name, own] of Object.entries(tolerations)) {
      await addAllocatedClaim(client, name, {}, own);
      await addPod(client, name);
      await until(async () => (await client.get<Claim>(claims, named(name))).status?.reservedFor !== undefined);
    }
    const remain = (names: string) => until(async () => (await namesOf(client, pods)).join() === names);
    const devices = [{ name: "published", taints: [{ key: "hot", effect: "NoExecute" }] }, { name: "plain" }];
    const pool = { name: "p", generation: 1, resourceSliceCount: 1 };
    await client.create(resourceRefs.resourceSlices, {
      metadata: { name: "p" },
      spec: { driver, allNodes: true, pool, devices },
    });
    await remain("patient,plain,tolerant");

    const reports = async (reason: string): Promise<string | undefined> => {
      const read = async () => (await client.get<DeviceTaintRule>(rules, { name: "r" })).status?.conditions?.[0];
      await until(async () => (await read())?.reason === reason);
      return (await read())?.message;
    };
    await client.create(rules, {
      metadata: { name: "r" },
      spec: { deviceSelector: { driver }, taint: { key: "broken", effect: "None" } },
    });
    t.match(
      await reports("NoEffect"),
      "2 published devices selected. 3 allocated devices selected. 2 pods would be evicted in 1 namespace",
    );
    const startMs = time.nowMs();
    await client.patch(rules, { name: "r" }, { spec: { taint: { effect: "NoExecute" } } }, { type: "merge" });
    await remain("patient,tolerant");
    t.equal(
      await reports("PodsPendingEviction"),
      "1 pod needs to be evicted in 1 namespace. 1 pod evicted since starting the controller.",
    );
    await remain("tolerant");
    t.ok(time.nowMs() - startMs >= 29_000, "the toleration is honoured");
    t.equal(await reports("Completed"), "2 pods evicted since starting the controller.");
  }),
);

t.test(
  "the named claim of a lost machine's pod is deallocated, but only after the pod is proven to have stopped",
  (t) =>
    withNodes(3, 10_000, async ({ client, time, until, silentNodes, deploy }) => {
      const statusOf = async () => (await client.get<Claim>(claims, named("model"))).status;
      await addAllocatedClaim(client, "model");
      await deploy("replicaSets", "model", { resourceClaims: [{ name: "gpu", resourceClaimName: "model" }] });
      await until(async () => (await statusOf())?.reservedFor !== undefined);
      const lost = (await statusOf())?.reservedFor?.[0]?.uid;
      // A successor that the test's stand-in for the scheduler binds would keep the claim allocated.
      const template = { spec: { resourceClaims: null } };
      await client.patch(resourceRefs.replicaSets, named("model"), { spec: { template } }, { type: "merge" });
      const startMs = time.monotonicMs();
      silentNodes.add("n1");
      await until(async () => (await statusOf())?.reservedFor?.[0]?.uid !== lost);
      const seconds = (time.monotonicMs() - startMs) / 1_000;
      t.ok(seconds >= 25 && seconds < 40, `after ${seconds} s`);
      t.same(await statusOf(), {});
    }),
);

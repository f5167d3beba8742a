// Dynamic resource allocation against a real API server. The test plays the drivers.
import { setTimeout as delay } from "node:timers/promises";
import t from "tap";
import { type Pod, timeText } from "@triarch/apimachinery";
import { seededRng } from "@triarch/base";
import { type KubeClient, resourceRefs, TransportError } from "@triarch/client";
import type { Claim } from "@triarch/device-allocation";
import { until } from "../support/until.ts";
import {
  addClaim,
  addClaimPod,
  addClass,
  addDeviceNode,
  addTemplate,
  devicesOf,
  driverOf,
  podsOfGroup,
  removePod,
  startClaimControllers,
  untilClaim,
} from "./device-fixture.ts";
import { addNode, addPod, boundNode, client, named, pendingWith, server, startScheduler, untilPod } from "./fixture.ts";

const { pods, resourceClaims: claims } = resourceRefs;
const stopControllers = await startClaimControllers();
t.setTimeout(200_000);
t.teardown(async () => {
  await stopControllers();
  await client.close();
  await server.stop();
});

const isAllocation = (patch: unknown): boolean => Boolean((patch as Claim).status?.allocation);
const isUnallocated = (claim: Claim): Claim | undefined => (claim.status?.allocation === undefined ? claim : undefined);

/** Holds back the scheduler's first allocation until `deliver` is called. Its scheduler gets an error at once if `isLost`. */
function delayedAllocation(isLost: boolean) {
  const [sent, delivered] = [Promise.withResolvers<() => Promise<unknown>>(), Promise.withResolvers<void>()];
  let isFirst = true;
  const patch: KubeClient["patch"] = async (...request) => {
    if (!isAllocation(request[2]) || (!isFirst && !isLost)) return client.patch(...request);
    isFirst = false;
    sent.resolve(() => client.patch(...request));
    if (isLost) throw new TransportError("connection reset", false);
    await delivered.promise;
    return client.patch(...request);
  };
  return { patch, sent: sent.promise, deliver: delivered.resolve };
}

t.test("pods get claims from their template, and a waiting pod gets the device of one that has ended", async (t) => {
  await using _scheduler = startScheduler();
  await addDeviceNode("tpl-0", 1);
  await addClaimPod("tpl-a", { resourceClaimTemplateName: "tpl" });
  await addTemplate("tpl");
  await pendingWith("tpl-a", "device class tpl does not exist");
  await addClass("tpl");
  t.equal(await boundNode("tpl-a"), "tpl-0");
  const name = await untilPod("tpl-a", ({ status }) => status?.resourceClaimStatuses?.[0]?.resourceClaimName);
  t.match(await client.get(claims, named(name)), {
    metadata: { name: /^tpl-a-gpu-\w{5}$/, finalizers: ["resource.kubernetes.io/delete-protection"] },
    status: { reservedFor: [{ resource: "pods", name: "tpl-a" }], allocation: { allocationTimestamp: /Z$/ } },
  });
  await addClaimPod("tpl-b", { resourceClaimTemplateName: "tpl" });
  await pendingWith("tpl-b", "1 cannot allocate all claims");
  await client.patch(
    pods,
    named("tpl-a"),
    { status: { phase: "Succeeded" } },
    { type: "merge", subresource: "status" },
  );
  t.equal(await boundNode("tpl-b"), "tpl-0");
  await until("the claim to be deleted", 60_000, () =>
    client.get(claims, named(name)).then(
      () => undefined,
      () => true,
    ),
  );
});

t.test("pods that share a claim follow it to its node, and the last one frees it", async (t) => {
  await using _scheduler = startScheduler();
  await Promise.all([addClass("share"), addDeviceNode("share-0", 1), addDeviceNode("share-1", 1), addClaim("share")]);
  const names = Array.from({ length: 12 }, (_, i) => `share-p${i}`);
  await Promise.all(names.map((name) => addClaimPod(name, { resourceClaimName: "share" })));
  t.equal(new Set(await Promise.all(names.map(boundNode))).size, 1);
  t.equal((await client.get<Claim>(claims, named("share"))).status?.reservedFor?.length, 12);
  await Promise.all(names.slice(1).map(removePod));
  const kept = await untilClaim("share", (claim) => (claim.status?.reservedFor?.length === 1 ? claim : undefined));
  t.equal(devicesOf(kept).length, 1);
  await removePod("share-p0");
  t.same(await untilClaim("share", (claim) => (claim.metadata?.finalizers?.length ? undefined : claim.status)), {});
});

t.test("an extended resource comes from a device plugin where there is one, and otherwise from a claim", async (t) => {
  await using _scheduler = startScheduler();
  await Promise.all([
    addClass("ext", { extendedResourceName: "example.com/gpu" }),
    addDeviceNode("ext-0", 2),
    addNode("ext-1", 9),
  ]);
  const allocatable = { "example.com/gpu": "2" };
  await client.patch(
    resourceRefs.nodes,
    { name: "ext-1" },
    { status: { allocatable, capacity: allocatable } },
    { type: "merge", subresource: "status" },
  );
  const containers = [{ name: "c", image: "pause:1", resources: { limits: allocatable } }];
  for (const name of ["ext-a", "ext-b"]) await addPod(name, { containers });
  await Promise.all(["ext-a", "ext-b"].map(boundNode));
  const statusOn = Object.fromEntries(
    (await podsOfGroup("ext")).map(({ spec, status }) => [spec?.nodeName ?? "", status?.extendedResourceClaimStatus]),
  );
  t.equal(statusOn["ext-1"], undefined);
  t.same(statusOn["ext-0"]?.requestMappings, [
    { containerName: "c", resourceName: "example.com/gpu", requestName: "container-0-request-0" },
  ]);
  t.same(devicesOf(await client.get(claims, named(statusOn["ext-0"]?.resourceClaimName ?? ""))), [
    "ext-0/gpu-0",
    "ext-0/gpu-1",
  ]);
  await addPod("ext-c", { containers });
  await pendingWith("ext-c", "1 Insufficient example.com/gpu, 1 cannot allocate all claims");
});

t.test("a pod waits for its device's binding condition, and gets a new allocation after a failure", async (t) => {
  await using _scheduler = startScheduler();
  await addClass("attach");
  await addDeviceNode("attach-0", 1, { bindingConditions: ["Attached"], bindingFailureConditions: ["Broken"] });
  await addClaimPod("attach-a");
  const report = async (type: string): Promise<void> => {
    await untilClaim("attach-a", ({ status }) => (status?.devices === undefined ? status?.allocation : undefined));
    t.equal((await client.get<Pod>(pods, named("attach-a"))).spec?.nodeName, undefined);
    const conditions = [
      { type, status: "True", reason: "Test", message: "", lastTransitionTime: timeText(Date.now()) },
    ];
    const devices = [{ driver: driverOf("attach"), pool: "attach-0", device: "gpu-0", conditions }];
    await client.patch(claims, named("attach-a"), { status: { devices } }, { type: "merge", subresource: "status" });
  };
  await report("Broken");
  await report("Attached");
  t.equal(await boundNode("attach-a"), "attach-0");
});

t.test("lost responses, a slow watch and leader changes never allocate a device twice", async (t) => {
  await Promise.all([addClass("fill"), addDeviceNode("fill-0", 6), addDeviceNode("fill-1", 6)]);
  const { resourceVersion } = (await client.list(claims)).metadata;
  const rng = seededRng(5);
  const watch: KubeClient["watch"] = async function* (ref, options) {
    for await (const event of client.watch<never>(ref, options)) {
      if (ref === claims) await delay(5);
      yield event;
    }
  };
  for (let term = 0; term < 3; term++) {
    await Promise.all(Array.from({ length: 5 }, (_, i) => addClaimPod(`fill-${term}-${i}`)));
    const sent = Promise.withResolvers<void>();
    const patch: KubeClient["patch"] = async (...request) => {
      if (!isAllocation(request[2])) return client.patch(...request);
      sent.resolve();
      if (rng.int(2) === 0) await client.patch(...request);
      throw new TransportError("connection reset", false);
    };
    await using _scheduler = startScheduler(undefined, { patch, watch });
    await sent.promise;
  }
  await using _scheduler = startScheduler(undefined, { watch });
  await until("twelve pods to be bound and three to be unschedulable", 60_000, async () => {
    const pending = (await podsOfGroup("fill")).filter(({ spec }) => spec?.nodeName === undefined);
    return (
      (pending.length === 3 && pending.every(({ status }) => status?.conditions?.[0]?.reason === "Unschedulable")) ||
      undefined
    );
  });
  await addClaim("fill-end");
  const held = new Map<string, string[]>();
  for await (const event of client.watch<Claim>(claims, { resourceVersion })) {
    if (event.type !== "MODIFIED" && event.type !== "ADDED") continue;
    if (event.object.metadata?.name === "fill-end") break;
    held.set(event.object.metadata?.name ?? "", devicesOf(event.object));
    const all = [...held.values()].flat();
    if (new Set(all).size < all.length) t.fail(`a device is allocated twice: ${all.join()}`);
  }
  t.equal([...held.values()].flat().length, 12);
});

for (const order of ["before", "after"]) {
  t.test(`an unfenced leader's allocation that arrives ${order} the next leader's is never used twice`, async (t) => {
    await Promise.all([addClass(order), addDeviceNode(`${order}-0`, 1)]);
    const [early, late] = [`${order}-early`, `${order}-late`];
    await addClaimPod(early);
    const [old, next] = [delayedAllocation(true), delayedAllocation(false)];
    {
      await using _old = startScheduler(undefined, { patch: old.patch });
      await old.sent;
    }
    await addClaimPod(late, undefined, { priorityClassName: "system-cluster-critical" });
    await using _next = startScheduler(undefined, { patch: next.patch });
    await next.sent;
    await pendingWith(early, "cannot allocate all claims");
    if (order === "after") {
      next.deliver();
      await boundNode(late);
    }
    const arrived = (await (await old.sent)()) as Claim;
    t.same(devicesOf(arrived), [`${order}-0/gpu-0`], "the API server accepts the old leader's write");
    next.deliver();
    const bound = await until("one pod to be bound", 60_000, async () =>
      (await podsOfGroup(order)).find(({ spec }) => spec?.nodeName),
    );
    const other = bound.metadata?.name === late ? early : late;
    await untilClaim(other, isUnallocated);
    await pendingWith(other, "cannot allocate all claims");
    t.same(devicesOf(await client.get(claims, named(bound.metadata?.name ?? ""))), [`${order}-0/gpu-0`]);
    t.equal((await podsOfGroup(order)).filter(({ spec }) => spec?.nodeName).length, 1);
    await removePod(other);
  });
}

t.test("pods whose search is too long are reported, and do not hold up the pod behind them", async (t) => {
  await Promise.all([addClass("hard"), addDeviceNode("hard-0", 31)]);
  const requests = ["a", "b"].map((name) => ({ name, exactly: { deviceClassName: "hard", count: 16 } }));
  await client.create(claims, { metadata: named("hard"), spec: { devices: { requests } } });
  for (let i = 0; i < 5; i++) await addClaimPod(`hard-p${i}`, { resourceClaimName: "hard" });
  await addClaimPod("hard-z");
  await using _scheduler = startScheduler();
  t.equal(await boundNode("hard-z"), "hard-0");
  await pendingWith("hard-p0", "1 exceeded the step limit of the search for devices");
});

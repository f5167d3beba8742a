// LimitRanges: the defaults and bounds for each object in a namespace.
import type { JsonObject } from "@triarch/apimachinery";
import { nameOf, updateLatest } from "./objects.ts";
import { conformance } from "./conformance.ts";

const test = await conformance();
type Amounts = readonly [cpu: string, memory: string, storage: string];
const amounts = ([cpu, memory, storage]: Amounts): JsonObject => ({ cpu, memory, "ephemeral-storage": storage });
const pod = (name: string, requests: JsonObject, limits: JsonObject): JsonObject => ({
  apiVersion: "v1",
  kind: "Pod",
  metadata: { name },
  spec: { containers: [{ name: "pause", image: "pause:1", resources: { requests, limits } }] },
});
const resourcesOf = ({ spec }: JsonObject): readonly unknown[] =>
  (spec as { readonly containers: readonly JsonObject[] }).containers.map(({ resources }) => resources);

test("pods get the defaults of a LimitRange and must keep its bounds", async (t, api, namespace) => {
  const collection = `/api/v1/namespaces/${namespace}/limitranges`;
  const pods = `/api/v1/namespaces/${namespace}/pods`;
  const [min, max] = [amounts(["50m", "100Mi", "100Gi"]), amounts(["500m", "500Mi", "500Gi"])];
  const defaultRequest = amounts(["100m", "200Mi", "200Gi"]);
  const labels = { time: "now" };
  const limits = [{ type: "Container", min, max, default: max, defaultRequest, maxLimitRequestRatio: {} }];
  const { metadata, items } = await api.get(`${collection}?labelSelector=time%3Dnow`);
  t.same(items, []);
  const { resourceVersion } = metadata as { readonly resourceVersion: string };
  const watch = await api.watch(collection, { labelSelector: "time=now", resourceVersion });
  const path = `${collection}/limit-range`;
  const kind = { apiVersion: "v1", kind: "LimitRange" };
  await api.create(collection, { ...kind, metadata: { name: "limit-range", labels }, spec: { limits } });
  const { type, object } = await watch.next();
  t.same([type, nameOf(object)], ["ADDED", "limit-range"]);
  const stored = { type: "Container", min, max, default: max, defaultRequest };
  t.strictSame((await api.get(path))["spec"], { limits: [stored] });

  await api.create(pods, pod("pod-no-resources", {}, {}));
  t.strictSame(resourcesOf(await api.get(`${pods}/pod-no-resources`)), [{ requests: defaultRequest, limits: max }]);
  const partial = { memory: "150Mi", "ephemeral-storage": "150Gi" };
  await api.create(pods, pod("pod-partial-resources", partial, { cpu: "300m" }));
  // A container that sets only a CPU limit gets an equal request.
  const merged = { requests: { ...partial, cpu: "300m" }, limits: { ...max, cpu: "300m" } };
  t.strictSame(resourcesOf(await api.get(`${pods}/pod-partial-resources`)), [merged]);

  const small = pod("too-small", amounts(["10m", "50Mi", "50Gi"]), {});
  const large = (name: string): JsonObject => pod(name, amounts(["600m", "600Mi", "600Gi"]), {});
  t.equal((await api.call("POST", pods, small)).code, 403, "below the minimum");
  // Its requests exceed the default limits, so validation rejects it before the maximum is checked.
  t.equal((await api.call("POST", pods, large("too-large"))).code, 422, "above the maximum");

  const newMin = amounts(["9m", "49Mi", "49Gi"]);
  const spec = { limits: [{ ...limits[0], min: newMin }] };
  await updateLatest(api, path, path, (current) => ({ ...current, spec }));
  t.strictSame((await api.get(path))["spec"], { limits: [{ ...stored, min: newMin }] });
  await api.create(pods, small);
  t.equal((await api.call("POST", pods, large("still-too-large"))).code, 422);

  await api.delete(path, { gracePeriodSeconds: 30 });
  t.same(await api.list(collection), []);
  await api.create(pods, large("no-longer-too-large"));
});

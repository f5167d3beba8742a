// Objects with as many values as the store's limit on bytes admits, and lists of large objects.
import {
  apply,
  configMap,
  configMaps,
  createThing,
  list,
  map,
  patch,
  pod,
  pods,
  post,
  thing,
  things,
  work,
  type WorkCase,
  type WorkRequest,
} from "./requests.ts";

const anything = { type: "object", "x-kubernetes-preserve-unknown-fields": true };
const table = "application/json;as=Table;g=meta.k8s.io;v=v1";
const protobuf = "application/vnd.kubernetes.protobuf";
const get = (path: string, accept: string): WorkRequest => ({ method: "GET", path, headers: { accept } });
const densest = (group: string) => createThing(group, anything, { a: list(500_000, () => ({})) });
const widest = (name: string) => post(configMaps, configMap(name, map(140_000, "")));

function listOf(set: string, keys: number, accept: string, query = ""): readonly WorkRequest[] {
  const objects = list(160_000 / keys, (i) =>
    post(configMaps, configMap(`${set}-${i}`, map(keys, "v"), { labels: { set } })),
  );
  return [...objects, get(`${configMaps}?labelSelector=set%3D${set}${query}`, accept)];
}

export const limitCases: readonly WorkCase[] = [
  work("limit: the densest list", 201, () => densest("l1")),
  work("limit: the densest list, applied to", 200, () => [
    ...densest("l2"),
    apply(`${things("l2")}/t`, "a", thing("l2", { b: 1 })),
  ]),
  work("limit: the densest list, selected", 200, () => [
    ...densest("l3"),
    get(`${things("l3")}?fieldSelector=metadata.name%3Dt`, table),
  ]),
  work("limit: the densest list, deleted", 200, () => [...densest("l4"), { method: "DELETE", path: things("l4") }]),
  work("limit: the widest map", 201, () => widest("l5")),
  work("limit: the widest map, patched", 200, () => [
    widest("l6"),
    patch(`${configMaps}/l6`, "merge", { data: { k0: "x" } }),
  ]),
  work("limit: the widest map as protobuf", 200, () => [
    widest("l7"),
    get(`${configMaps}?fieldSelector=metadata.name%3Dl7`, protobuf),
  ]),
  work("limit: labels", 201, () => post(configMaps, configMap("l8", {}, { labels: map(140_000, "") }))),
  work("limit: a pod that fits only as protobuf", 201, () =>
    post(pods, pod("l9", {}, { containers: list(8_000, (i) => ({ name: `c${i}`, image: "i" })) })),
  ),
  work("limit: the largest pod on the main thread", 201, () =>
    post(pods, pod("l11", {}, { containers: list(1_300, (i) => ({ name: `c${i}`, image: "i" })) })),
  ),
  work("limit: a pod's labels", 201, () =>
    post(pods, { ...pod("l12", {}), metadata: { name: "l12", labels: map(130_000, "") } }),
  ),
  work("limit: a pod that defaults make too large", 413, () =>
    post(pods, pod("l10", {}, { containers: list(300_000, () => ({})) })),
  ),
  work("list: YAML on the main thread", 200, () => listOf("small-yaml", 950, "application/yaml")),
  work("list: YAML just below the worker's threshold", 200, () => listOf("inline-yaml", 800, "application/yaml")),
  work("list: YAML on a worker", 200, () => listOf("yaml", 2_400, "application/yaml")),
  work("list: a table of large objects", 200, () => listOf("table", 20_000, table)),
  work("list: a watch as a table", 200, () =>
    listOf("watch", 3_000, table, "&watch=1&timeoutSeconds=3&includeObject=None"),
  ),
];

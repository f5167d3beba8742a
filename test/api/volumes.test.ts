// Volumes, claims and their classes, which a finalizer protects while they are in use.
import type { JsonObject } from "@triarch/apimachinery";
import type { Test } from "tap";
import type { ApiClient } from "./api-client.ts";
import { changeByPatch, merged, nameOf, updateLatest } from "./objects.ts";
import { startComponents } from "./components.ts";
import { conformance } from "./conformance.ts";
import { until } from "../support/until.ts";

const waitMs = 30_000;
const volumes = "/api/v1/persistentvolumes";
const claims = (namespace: string): string => `/api/v1/namespaces/${namespace}/persistentvolumeclaims`;
const selecting = (label: string, value: string): string => `labelSelector=${label}%3D${value}`;

async function isGone(t: Test, api: ApiClient, list: string): Promise<void> {
  await until(`${list} to be empty`, waitMs, async () => ((await api.list(list)).length === 0 ? true : undefined));
  t.pass(`${list} is empty`);
}

interface Pair {
  readonly volume: string;
  readonly claim: string;
}

async function makePair(api: ApiClient, namespace: string): Promise<Pair> {
  const labels = { "e2e-pv-pool": namespace };
  const volume = await api.create(volumes, {
    apiVersion: "v1",
    kind: "PersistentVolume",
    metadata: { generateName: `${namespace}-`, labels },
    spec: {
      capacity: { storage: "2Gi" },
      accessModes: ["ReadWriteOnce", "ReadOnlyMany", "ReadWriteMany"],
      persistentVolumeReclaimPolicy: "Retain",
      storageClassName: namespace,
      csi: { driver: "e2e.example.com", volumeHandle: "e2e-conformance" },
    },
  });
  const claim = await api.create(claims(namespace), {
    apiVersion: "v1",
    kind: "PersistentVolumeClaim",
    metadata: { generateName: "pvc-" },
    spec: { accessModes: ["ReadWriteOnce"], storageClassName: namespace, resources: { requests: { storage: "2Gi" } } },
  });
  return { volume: nameOf(volume), claim: nameOf(claim) };
}

async function lifecycle(t: Test, api: ApiClient, namespace: string): Promise<void> {
  const pool = `${volumes}?${selecting("e2e-pv-pool", namespace)}`;
  const first = await makePair(api, namespace);
  t.same((await api.list(pool)).map(nameOf), [first.volume]);
  t.same((await api.list(claims(namespace))).map(nameOf), [first.claim]);
  for (const [collection, name] of [
    [volumes, first.volume],
    [claims(namespace), first.claim],
  ] as const) {
    const change = { metadata: { labels: { [name]: "patched" } } };
    const patched = await changeByPatch(t, api, `${collection}/${name}`, change, "strategic");
    t.hasStrict(patched, change, `patch of ${name}`);
    const { uid } = patched["metadata"] as { readonly uid: string };
    t.hasStrict(await api.get(`${collection}/${name}`), { metadata: { uid } });
  }
  await api.delete(`${claims(namespace)}/${first.claim}`);
  await isGone(t, api, claims(namespace));
  await api.delete(`${volumes}/${first.volume}`);
  await isGone(t, api, pool);

  const second = await makePair(api, namespace);
  for (const path of [`${volumes}/${second.volume}`, `${claims(namespace)}/${second.claim}`]) {
    const change = { metadata: { labels: { [path.slice(path.lastIndexOf("/") + 1)]: "updated" } } };
    t.hasStrict(await updateLatest(api, path, path, (current) => merged(current, change)), change, `update of ${path}`);
  }
  const [byClaim, byVolume] = [selecting(second.claim, "updated"), selecting(second.volume, "updated")];
  const everywhere = await api.list(`/api/v1/persistentvolumeclaims?${byClaim}`);
  t.same(everywhere.map(nameOf), [second.claim], "listed in all namespaces");
  await api.delete(`${claims(namespace)}?${byClaim}`);
  await isGone(t, api, `${claims(namespace)}?${byClaim}`);
  await api.delete(`${volumes}?${byVolume}`);
  await isGone(t, api, `${volumes}?${byVolume}`);
}

async function status(t: Test, api: ApiClient, namespace: string): Promise<void> {
  await makePair(api, namespace);
  const [volume, ...moreVolumes] = await api.list(`${volumes}?${selecting("e2e-pv-pool", namespace)}`);
  const [claim, ...moreClaims] = await api.list(claims(namespace));
  t.same([moreVolumes, moreClaims], [[], []]);
  const ofVolume = `${volumes}/${nameOf(volume ?? {})}`;
  const ofClaim = `${claims(namespace)}/${nameOf(claim ?? {})}`;
  t.match(await api.get(`${ofClaim}/status`), { status: { phase: /^(Pending|Bound)$/ } });
  t.match(await api.get(`${ofVolume}/status`), { status: { phase: /^(Available|Bound|Pending)$/ } });

  const condition = (type: string, reason: string): JsonObject => ({
    type,
    status: "True",
    reason,
    message: "Set from e2e test",
  });
  const patched = condition("StatusPatched", "E2E patchedStatus");
  t.hasStrict(await api.patch(`${ofClaim}/status`, { status: { conditions: [patched] } }), {
    status: { conditions: [patched] },
  });
  const statusPatch = { status: { message: "StatusPatched", reason: "E2E patchStatus" } };
  t.hasStrict(await api.patch(`${ofVolume}/status`, statusPatch), statusPatch);
  const updated = condition("StatusUpdated", "E2E updateStatus");
  const withBoth = await updateLatest(api, ofClaim, `${ofClaim}/status`, (current) => {
    const { conditions } = current["status"] as { readonly conditions: readonly JsonObject[] };
    return merged(current, { status: { conditions: [...conditions, updated] } });
  });
  t.hasStrict(withBoth, { status: { conditions: [patched, updated] } });
  const next = { status: { message: "StatusUpdated", reason: "E2E updateStatus" } };
  t.hasStrict(await updateLatest(api, ofVolume, `${ofVolume}/status`, (current) => merged(current, next)), next);
  for (const path of [ofClaim, ofVolume]) await api.delete(path);
  await isGone(t, api, claims(namespace));
  await isGone(t, api, `${volumes}?${selecting("e2e-pv-pool", namespace)}`);
}

async function attributesClass(t: Test, api: ApiClient): Promise<void> {
  const collection = "/apis/storage.k8s.io/v1/volumeattributesclasses";
  const make = async (generateName: string): Promise<string> => {
    const metadata = { generateName };
    const more = { driverName: "e2e-fake-csi-driver", parameters: { foo: "bar" } };
    const kind = { apiVersion: "storage.k8s.io/v1", kind: "VolumeAttributesClass" };
    return nameOf(await api.create(collection, { ...kind, metadata, ...more }));
  };
  const first = await make("e2e-");
  t.hasStrict(await api.get(`${collection}/${first}`), { driverName: "e2e-fake-csi-driver" });
  const patch = { metadata: { labels: { [first]: "patched" } } };
  t.hasStrict(await changeByPatch(t, api, `${collection}/${first}`, patch, "strategic"), patch);
  await api.delete(`${collection}/${first}`);
  await isGone(t, api, `${collection}?${selecting(first, "patched")}`);
  const second = await make("e2e-v2-");
  const path = `${collection}/${second}`;
  const change = { metadata: { labels: { [second]: "updated" } } };
  t.hasStrict(await updateLatest(api, path, path, (current) => merged(current, change)), change);
  const selected = `${collection}?${selecting(second, "updated")}`;
  t.same((await api.list(selected)).map(nameOf), [second]);
  await api.delete(selected);
  await isGone(t, api, selected);
}

await conformance(
  {
    PersistentVolumes: [
      { name: "CSI Conformance should run through the lifecycle of a PV and a PVC", steps: lifecycle },
      { name: "CSI Conformance should apply changes to a pv/pvc status", steps: status },
    ],
    VolumeAttributesClass: [
      { name: "should run through the lifecycle of a VolumeAttributesClass", steps: attributesClass },
    ],
  },
  { start: startComponents },
);

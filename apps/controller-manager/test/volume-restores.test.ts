// The provisioner's controllers against a real API server: a volume's settings, and the end and the move of a restore.
import t from "tap";
import {
  fileRestoreOf,
  localPathNode,
  restoreOutcomeOf,
  volumeCopies,
  withFileRestore,
  type Event,
  type PersistentVolume,
  type PersistentVolumeClaim,
  type StorageClass,
} from "@triarch/apimachinery";
import { resourceRefs, type ResourceRef } from "@triarch/client";
import { localPathClass } from "@triarch/reconcile";
import { preparePictures } from "./support/picture-facts.ts";
import { withVirtualCluster } from "./support/virtual-cluster.ts";

const { persistentVolumeClaims: claimRef, persistentVolumes: volumeRef, storageClasses: classRef } = resourceRefs;
const key = { namespace: "default", name: "data" };
const { intervalAnnotation, limitedAnnotation, reportAnnotation } = volumeCopies;

t.setTimeout(120_000);
await withVirtualCluster({ prepare: preparePictures }, async ({ client, informers, until, time }) => {
  const claim = () => informers.get<PersistentVolumeClaim>(claimRef).lister.get("default/data");
  const volume = () => informers.get<PersistentVolume>(volumeRef).lister.list()[0] ?? {};
  const interval = () => volume().metadata?.annotations?.[intervalAnnotation];
  const annotate = (ref: ResourceRef, name: { name: string }, annotation: string, value: string | null) =>
    client.patch(ref, name, { metadata: { annotations: { [annotation]: value } } }, { type: "merge" });
  const eventOf = async (reason: string): Promise<string | undefined> => {
    const find = async () =>
      (await client.list<Event>(resourceRefs.events)).items.findLast((event) => event.reason === reason)?.message;
    await until(async () => (await find()) !== undefined);
    return find();
  };
  const { allowVolumeExpansion: _, ...ofEarlierRelease } = localPathClass;
  await client.create(classRef, ofEarlierRelease);
  await client.create(claimRef, {
    metadata: { ...key, annotations: { "volume.kubernetes.io/selected-node": "n2" } },
    spec: { accessModes: ["ReadWriteOnce"], resources: { requests: { storage: "1Gi" } } },
  });
  await until(() => claim()?.status?.phase === "Bound");

  await t.test("a new volume is limited, and its size can be raised", async (t) => {
    t.equal(volume().metadata?.annotations?.[limitedAnnotation], "true");
    t.equal((await client.get<StorageClass>(classRef, { name: "local-path" })).allowVolumeExpansion, true);
    await annotate(volumeRef, { name: volume().metadata?.name ?? "" }, limitedAnnotation, null);
    await client.patch(claimRef, key, { spec: { resources: { requests: { storage: "3Gi" } } } }, { type: "merge" });
    await until(() => claim()?.status?.capacity?.["storage"] === "3Gi");
    await time.sleep(60_000);
    t.same(
      [volume().spec?.capacity, volume().metadata?.annotations?.[limitedAnnotation]],
      [{ storage: "3Gi" }, undefined],
    );
    const { items } = await client.list<Event>(resourceRefs.events);
    t.notOk(items.some(({ reason }) => reason === "ExternalExpanding"));
  });

  await t.test("the volume follows the interval of its claim, and else of its class", async (t) => {
    await annotate(classRef, { name: "local-path" }, intervalAnnotation, "never");
    await until(() => interval() === "never");
    await annotate(claimRef, key, intervalAnnotation, "6h");
    await until(() => interval() === "6h");
    await annotate(claimRef, key, intervalAnnotation, "often");
    await until(() => interval() === undefined);
    t.match(await eventOf("InvalidBackupInterval"), /"often".*such as 6h/);
  });

  await t.test("a volume leaves a deleted Node, and its new node ends the request", async (t) => {
    const { name = "", uid } = volume().metadata ?? {};
    const report = (node: string, restore?: object) =>
      annotate(resourceRefs.nodes, { name: node }, reportAnnotation, JSON.stringify({ [name]: { uid, restore } }));
    const source = { kind: "backup", repository: `default/data/${name}` } as const;
    await client.update(volumeRef, withFileRestore(volume(), { id: "r", source }));
    await report("n1", { id: "r", state: "done" });
    await time.sleep(5_000);
    t.match([localPathNode(volume()), fileRestoreOf(volume())], ["n2", { id: "r" }], "another node has no say");
    await report("n1");
    await client.delete(resourceRefs.nodes, { name: "n2" });
    await until(() => localPathNode(volume()) === "n1");
    t.same(volume().spec?.nodeAffinity?.required?.nodeSelectorTerms[0]?.matchExpressions?.[0]?.values, ["n1"]);
    await report("n1", { id: "r", state: "done", ofMs: Date.UTC(2030, 0, 1) });
    await until(() => fileRestoreOf(volume()) === undefined);
    t.match(restoreOutcomeOf(volume()), { id: "r", state: "done" });
    t.match(await eventOf("FilesRestored"), "of 2030-01-01T00:00:00Z");
    const elsewhere = { spec: { local: { path: "/elsewhere" } } };
    await t.rejects(client.patch(volumeRef, { name }, elsewhere, { type: "merge" }), /immutable/);
  });
});

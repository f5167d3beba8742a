// Objects that were exported from another cluster apply, work and delete.
import { join } from "node:path";
import t from "tap";
import type { Job, PersistentVolumeClaim, Secret } from "@triarch/apimachinery";
import { resourcePath, resourceRefs, type KubeObject, type ResourceRef } from "@triarch/client";
import { ensureSigningKey } from "@triarch/pki";
import { systemPlatform as platform } from "@triarch/platform";
import { uidOf } from "@triarch/reconcile";
import { ignore } from "../src/toolkit/errors.ts";
import { namespace, readFixture } from "./support/fixtures.ts";
import { withVirtualCluster } from "./support/virtual-cluster.ts";

const { configMaps, jobs, namespaces, persistentVolumeClaims, persistentVolumes, pods, secrets, services } =
  resourceRefs;
const pki = t.testdir();
const options = {
  serviceAccountKeyPem: await ensureSigningKey(pki, "sa", { platform }),
  credentials: { serviceAccountPrivateKeyFile: join(pki, "sa.key") },
};

function exported<T extends KubeObject>(object: T): T {
  const identity = { uid: `former-${object.metadata?.name}`, creationTimestamp: "2025-01-01T00:00:00Z" };
  return { ...object, metadata: { ...object.metadata, ...identity } };
}

t.setTimeout(120_000);
t.test("an export from k3s", { timeout: 120_000 }, (t) =>
  withVirtualCluster(options, async ({ client, time, until }) => {
    const get = <T extends KubeObject>(ref: ResourceRef, name: string) =>
      client.get<T>(ref, { name, ...(ref.namespaced && { namespace }) });
    await client.create(namespaces, exported({ metadata: { name: namespace } }));
    const warned: string[] = [];
    for (const { ref, key, object } of readFixture("k3s-export.yaml")) {
      const path = resourcePath(ref, ref.namespaced ? { namespace } : {});
      const response = await client.raw({ method: "POST", path, body: exported(object) });
      t.equal(response.statusCode, 201, key.name, { body: Buffer.from(response.body).toString() });
      if (String(response.headers["warning"]).includes(`exported ${ref.kind} ${key.name}: `)) warned.push(key.name);
      await time.sleep(500);
    }
    t.strictSame(warned, ["web", "data", "pvc-1", "token", "values", "migrate"], "each change is reported");

    t.match(await get(services, "web"), { spec: { clusterIP: /^10\.96\./, ports: [{ nodePort: 31_080 }] } });
    t.match(await get(services, "same-range"), { spec: { clusterIP: "10.96.7.9" } });
    await until(
      async () => (await get<PersistentVolumeClaim>(persistentVolumeClaims, "data")).status?.phase === "Bound",
    );
    t.match(await get(persistentVolumes, "pvc-1"), { status: { phase: "Bound" } });
    const token = async () => atob((await get<Secret>(secrets, "token")).data?.["token"] ?? "");
    await until(async () => (await token()) !== "");
    const body = { spec: { token: await token() } };
    const review = await client.raw({ method: "POST", path: "/apis/authentication.k8s.io/v1/tokenreviews", body });
    t.match(Buffer.from(review.body).toString(), "system:serviceaccount:shop:robot");
    t.equal((await client.list(pods)).items.length, 0, "the Job does not run again by itself");
    await client.patch(jobs, { namespace, name: "migrate" }, { spec: { suspend: false } }, { type: "merge" });
    await until(async () => (await get<Job>(jobs, "migrate")).status?.succeeded === 1);

    for (const { ref, key, object } of readFixture("k3s-export.yaml")) {
      const content = ({ metadata, ...rest }: KubeObject) => [rest, metadata?.finalizers, metadata?.ownerReferences];
      const before = content(await client.get(ref, key));
      const again = { ...object, metadata: { ...exported(object).metadata, uid: undefined } };
      await client.patch(ref, key, again, { type: "strategic" });
      await client.patch(ref, key, again, { type: "apply", fieldManager: "kubectl", force: true });
      await time.sleep(500);
      t.strictSame(content(await client.get(ref, key)), before, `${key.name} is unchanged when it is applied again`);
    }

    for (const name of ["values", "new"]) {
      const response = await client.raw({
        method: "PATCH",
        path: `${resourcePath(configMaps, { namespace, name })}?fieldManager=kubectl`,
        headers: { "content-type": "application/apply-patch+yaml" },
        body: exported({ apiVersion: "v1", kind: "ConfigMap", metadata: { name, resourceVersion: "7" } }),
      });
      t.match([response.statusCode, String(response.headers["warning"])], [409, "remove metadata.uid"], name);
    }

    const owner = { apiVersion: "v1", kind: "Service", name: "web", uid: uidOf(await get(services, "web")) };
    const kept = { namespace, name: "copy", ownerReferences: [owner], finalizers: ["example.com/cleanup"] };
    t.has(
      (await client.create(configMaps, exported({ metadata: kept }))).metadata,
      kept,
      "a live owner and an unknown finalizer stay",
    );
    const live = { finalizers: ["wrangler.cattle.io/live"] };
    await client.patch(configMaps, kept, { metadata: live }, { type: "merge" });
    const again = { metadata: { ...live, creationTimestamp: "2025-01-01T00:00:00Z" } };
    t.has((await client.patch(configMaps, kept, again, { type: "merge" })).metadata, live, "a stored finalizer stays");
    await client.patch(configMaps, kept, { metadata: { finalizers: null } }, { type: "merge" });

    for (const [ref, name] of [
      [namespaces, namespace],
      [persistentVolumes, "pvc-1"],
    ] as const) {
      await client.delete(ref, { name });
      await until(async () => (await get(ref, name).catch(ignore(404))) === undefined);
    }
  }),
);

// The garbage collector decides on its informer's version of a dependent, which may be outdated.
import t from "tap";
import {
  ApiError,
  type KubeClient,
  type KubeObject,
  type ResourceRef,
  resourceRefs,
  type WatchOptions,
} from "@triarch/client";
import { withVirtualCluster } from "./support/virtual-cluster.ts";

const { configMaps, secrets } = resourceRefs;
const namespace = "default";
const reads: string[] = [];

/** The controllers never see a change of a Secret. */
function wrapClient(client: KubeClient): KubeClient {
  return {
    ...client,
    get: (ref, key, options) => (reads.push(key.name), client.get(ref, key, options)),
    async *watch<T extends KubeObject>(ref: ResourceRef, options: WatchOptions) {
      for await (const event of client.watch<T>(ref, options))
        if (ref.resource !== "secrets" || event.type !== "MODIFIED") yield event;
    },
  };
}

await withVirtualCluster({ wrapClient }, async ({ client, time, until }) => {
  const exists = (name: string) =>
    client.get(secrets, { namespace, name }).then(
      () => true,
      (error: unknown) => !(error instanceof ApiError && error.code === 404),
    );
  const owner = await client.create<KubeObject>(configMaps, { metadata: { namespace, name: "owner" } });
  const ownerReferences = [{ apiVersion: "v1", kind: "ConfigMap", name: "owner", uid: owner.metadata!.uid! }];
  await time.sleep(1_000);
  for (const name of ["plain", "changed", "released"])
    await client.create(secrets, { metadata: { namespace, name, ownerReferences } });
  await time.sleep(1_000);
  const patch = (name: string, metadata: object) =>
    client.patch(secrets, { namespace, name }, { metadata }, { type: "merge" });
  await patch("changed", { labels: { a: "b" } });
  await patch("released", { ownerReferences: null });
  await client.delete(configMaps, { namespace, name: "owner" });
  await until(async () => !(await exists("plain")) && !(await exists("changed")));
  await time.sleep(60_000);
  t.ok(await exists("released"), "a dependent that has lost its reference stays");
  t.strictSame(
    reads.filter((name) => ["plain", "changed", "released"].includes(name)).sort(),
    ["changed", "released"],
    "only an outdated one is read",
  );
});

// StorageVersionMigrations, judged by the rows in the store.
import t from "tap";
import type { CustomResourceDefinition, StorageVersionMigration } from "@triarch/apimachinery";
import { ApiError, resourceRefs, type KubeClient, type ResourceRef } from "@triarch/client";
import { withVirtualCluster } from "./support/virtual-cluster.ts";

const { storageVersionMigrations: migrationRef, customResourceDefinitions: definitionRef } = resourceRefs;
const widgets: ResourceRef = {
  group: "example.com",
  version: "v1",
  resource: "widgets",
  kind: "Widget",
  namespaced: true,
};
const definitionKey = { name: "widgets.example.com" };
const count = 250;

/** The widgets that the controller has patched, and the error that it gets for one instead. */
const patched: string[] = [];
let faultOf: (name: string) => ApiError | undefined = () => undefined;
let isServed = false;
const apiError = (code: number) => new ApiError(code, { kind: "Status", code, message: `injected ${code}` });

function wrapClient(client: KubeClient): KubeClient {
  return {
    ...client,
    list: (ref, options) =>
      ref.resource === migrationRef.resource && !isServed ? Promise.reject(apiError(404)) : client.list(ref, options),
    patch: (ref, key, patch, options) => {
      const fault = ref.resource === widgets.resource ? faultOf(key.name) : undefined;
      if (fault !== undefined) return Promise.reject(fault);
      if (ref.resource === widgets.resource) patched.push(key.name);
      return client.patch(ref, key, patch, options);
    },
  };
}

function versions(stored: string) {
  const schema = { openAPIV3Schema: { type: "object" } };
  return ["v1", "v2", "v3"].map((name) => ({ name, served: true, storage: name === stored, schema }));
}

t.setTimeout(120_000);
const warnings: string[] = [];
const onLog = (line: string): void => void (/warn|"level":40/.test(line) && warnings.push(line));
await withVirtualCluster({ wrapClient, onLog }, async ({ client, until, time, changeLeader, storedRows }) => {
  const migrate = (name: string, resource: { group: string; resource: string }) =>
    client.create(migrationRef, { metadata: { name }, spec: { resource } });
  const migrateWidgets = (name: string) => migrate(name, { group: widgets.group, resource: widgets.resource });
  const condition = async (name: string, type: string) =>
    (await client.get<StorageVersionMigration>(migrationRef, { name })).status?.conditions?.find(
      (candidate) => candidate.type === type,
    );
  const reaches = (name: string, type: string) => until(async () => (await condition(name, type))?.status === "True");
  const storeAs = (version: string) =>
    client.patch(definitionRef, definitionKey, { spec: { versions: versions(version) } }, { type: "merge" });
  const rowsIn = async (version: string) =>
    (await storedRows("/registry/example.com/widgets/")).filter((row) => row.includes(`"example.com/${version}"`))
      .length;
  const definitionState = async () => {
    const { status } = await client.get<CustomResourceDefinition>(definitionRef, definitionKey);
    const migrating = status?.conditions?.find(({ type }) => type === "StorageMigrating");
    return [status?.storedVersions?.join(), migrating?.status, migrating?.reason];
  };

  await client.create(definitionRef, {
    metadata: definitionKey,
    spec: {
      group: widgets.group,
      scope: "Namespaced",
      names: { plural: "widgets", kind: "Widget" },
      versions: versions("v1"),
    },
  });
  await until(() => client.list(widgets).then(Boolean, () => false));
  for (let i = 0; i < count; i++)
    await client.create(widgets, { metadata: { namespace: "default", name: `w${100 + i}` } });

  await t.test("a migration waits quietly until its API is served, and survives errors and a new leader", async (t) => {
    await storeAs("v2");
    await migrateWidgets("first");
    await time.sleep(60_000);
    t.same([await condition("first", "Running"), warnings], [undefined, []]);
    // This 404 is that of a version that is not served, and does not show that the object is gone.
    faultOf = (name) => (name === "w220" ? apiError(404) : undefined);
    isServed = true;
    // Informers retry in real time here, and a new leader lists at once.
    await changeLeader();
    await time.sleep(60_000);
    t.match((await condition("first", "Running"))?.message, /130\/250 objects not yet migrated.*injected 404/);
    t.same([await rowsIn("v2"), await definitionState()], [120, ["v1,v2", "True", "MigrationRunning"]]);
    await changeLeader();
    patched.length = 0;
    faultOf = () => undefined;
    await reaches("first", "Succeeded");
    t.same([await rowsIn("v2"), patched.length], [count, 130]);
    t.same(await definitionState(), ["v2", "False", "MigrationSucceeded"]);
    t.has(await condition("first", "Running"), { status: "False", reason: "MigrationCompleted" });
  });

  await t.test("a rejected object fails the migration, and the former version stays listed", async (t) => {
    await storeAs("v3");
    faultOf = (name) => (name === "w110" ? apiError(422) : undefined);
    await migrateWidgets("rejected");
    await reaches("rejected", "Failed");
    t.match((await condition("rejected", "Failed"))?.message, /^240\/250 not yet migrated\..*injected 422$/);
    t.same(await definitionState(), ["v2,v3", "False", "MigrationFailed"]);
  });

  await t.test(
    "migrations take turns, and one that is deleted or whose definition changes drops no version",
    async (t) => {
      faultOf = () => apiError(503);
      await migrateWidgets("m1");
      await migrateWidgets("m2");
      await time.sleep(20_000);
      t.equal(await condition("m2", "Running"), undefined);
      await client.delete(migrationRef, { name: "m1" });
      await reaches("m2", "Running");
      await time.sleep(20_000);
      await storeAs("v1");
      faultOf = () => undefined;
      await reaches("m2", "Succeeded");
      t.same(await definitionState(), ["v2,v3,v1", "False", "MigrationSucceeded"]);
    },
  );

  await t.test("a resource that is unknown or cannot be written fails", async (t) => {
    await migrate("unknown", { group: "", resource: "gadgets" });
    await migrate("virtual", { group: "authentication.k8s.io", resource: "tokenreviews" });
    await reaches("unknown", "Failed");
    t.equal((await condition("unknown", "Failed"))?.message, "resource does not exist in discovery");
    t.match((await condition("virtual", "Failed"))?.message, "does not support discovery operations");
  });
});

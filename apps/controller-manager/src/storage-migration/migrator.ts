// Carries out StorageVersionMigrations. A key is a resource, and a reconcile takes one step of its next migration: mark
// it as running, record the checkpoint, or rewrite a page. Only the position in the list is lost with a leader; the next
// one starts from the first key, and skips the objects that were written after the checkpoint.
import type { CustomResourceDefinition, StorageVersionMigration } from "@triarch/apimachinery";
import { messageOf } from "@triarch/base";
import { resourceRefs, type ResourceRef } from "@triarch/client";
import {
  finishedMigrationStatus,
  isMigrationRunning,
  migratedDefinitionStatus,
  migratedResource,
  migratingDefinitionStatus,
  nameOf,
  nextMigration,
  runningMigrationStatus,
  stableJson,
  timeMs,
  uidOf,
} from "@triarch/reconcile";
import { nowOf, queueController, type Controller, type ControllerContext } from "../controller.ts";
import { discoverResources, resourceName } from "../discovery.ts";
import { ignore } from "../toolkit/errors.ts";
import { isRejection, Rewrite } from "./rewrite.ts";

type Migration = StorageVersionMigration;

const migrationRef = resourceRefs.storageVersionMigrations;
const definitionRef = resourceRefs.customResourceDefinitions;
/** The time for every API server to see a definition or key that was changed just before the migration was created. */
const settleMs = 5_000;
/** The delay after an error that may pass, and the least time between two reports of progress. */
const retryMs = 10_000;
/** A definition may be created along with its migration. */
const discoveryPatienceMs = 60_000;
const errorLengthMax = 2_000;
const neededVerbs = ["update", "patch", "list"];

/** What this leader knows about a resource's running migration. */
interface Run {
  readonly uid: string;
  notBeforeMs: number;
  reportedAtMs: number;
  ref?: ResourceRef | undefined;
  rewrite?: Rewrite;
}

type Step =
  { readonly kind: "continue" | "wait" } | { readonly kind: "finished"; readonly failure: string | undefined };

export function storageVersionMigrator(context: ControllerContext): Controller {
  const { client, reader, clock, logger } = context;
  const migrations = context.informers.optional<Migration>(migrationRef);
  const runs = new Map<string, Run>();

  async function reconcile(resource: string, signal: AbortSignal): Promise<number | void> {
    const migration = await readNext(resource);
    const previous = runs.get(resource);
    if (previous !== undefined && previous.uid !== uidOf(migration ?? {})) {
      // The migration was deleted. One that is merely not served may go on later.
      if (migrations.isServed && !isMigrationRunning(migration ?? {})) await finishDefinition(resource, false);
      runs.delete(resource);
    }
    if (migration === undefined) return;
    const nowMs = clock.monotonicMs();
    const run = runs.get(resource) ?? { uid: uidOf(migration), notBeforeMs: nowMs + settleMs, reportedAtMs: nowMs };
    runs.set(resource, run);
    if (!isMigrationRunning(migration)) return start(migration, run);
    if (nowMs < run.notBeforeMs) return run.notBeforeMs - nowMs;
    const step = await advance(migration, run, signal).catch((error: unknown) =>
      onError(migration, run, error, signal),
    );
    if (step.kind === "finished") return finish(migration, step.failure);
    if (step.kind === "continue") return 1;
    run.notBeforeMs = clock.monotonicMs() + retryMs;
    return retryMs;
  }

  /** Reads past the cache, which may lack the previous step's write. */
  async function readNext(resource: string): Promise<Migration | undefined> {
    const nextOf = (all: readonly Migration[]) =>
      nextMigration(all.filter((item) => migratedResource(item) === resource));
    if (nextOf(migrations.lister.list()) === undefined) return undefined;
    return nextOf((await reader.list<Migration>(migrationRef)).items);
  }

  async function start(migration: Migration, run: Run): Promise<void> {
    await updateDefinition(migratedResource(migration), (definition) =>
      migratingDefinitionStatus(definition, migration, nowOf(clock)),
    );
    run.notBeforeMs = clock.monotonicMs() + settleMs;
    await updateStatus(migration, runningMigrationStatus(migration, "", nowOf(clock)));
  }

  async function advance(migration: Migration, run: Run, signal: AbortSignal): Promise<Step> {
    const target = run.ref ?? (await resolve(migration, signal));
    if (!("resource" in target)) return target;
    run.ref = target;
    const checkpoint = migration.status?.resourceVersion;
    if (checkpoint === undefined) {
      const { resourceVersion } = (await client.list(target, { limit: 1, metadataOnly: true, signal })).metadata;
      await updateStatus(migration, { ...migration.status, resourceVersion });
      return { kind: "continue" };
    }
    run.rewrite ??= new Rewrite(client, context.platform.timers, checkpoint);
    if (await run.rewrite.nextPage(target, signal)) return { kind: "finished", failure: undefined };
    if (clock.monotonicMs() - run.reportedAtMs >= retryMs) await report(migration, run, "");
    return { kind: "continue" };
  }

  /** Objects are patched in the storage version if it is served, because another version's schema may prune fields. */
  async function resolve(migration: Migration, signal: AbortSignal): Promise<ResourceRef | Step> {
    const name = migratedResource(migration);
    const { resources, stale } = await discoverResources(client, signal);
    const served = resources.find(({ ref }) => resourceName(ref) === name);
    if (served === undefined) {
      if (stale.some((version) => version.startsWith(`${migration.spec?.resource.group}/`)))
        throw new Error("the API server of the resource's group is unavailable");
      const isNew = clock.nowMs() - timeMs(migration.metadata?.creationTimestamp) < discoveryPatienceMs;
      return isNew ? { kind: "wait" } : { kind: "finished", failure: "resource does not exist in discovery" };
    }
    const { ref, verbs } = served;
    if (!neededVerbs.every((verb) => verbs.includes(verb))) {
      const subject = `resource "${ref.group}/${ref.version}, Resource=${ref.resource}"`;
      const failure = `${subject} does not support discovery operations: [${neededVerbs.join(" ")}]`;
      return { kind: "finished", failure };
    }
    const stored = (await readDefinition(name))?.spec.versions.find((version) => version.storage && version.served);
    return { ...ref, version: stored?.name ?? ref.version };
  }

  async function onError(migration: Migration, run: Run, error: unknown, signal: AbortSignal): Promise<Step> {
    signal.throwIfAborted();
    const message = messageOf(error).slice(0, errorLengthMax);
    if (isRejection(error)) {
      const progress = run.rewrite === undefined ? "" : `${run.rewrite.progress} not yet migrated. `;
      return { kind: "finished", failure: `${progress}migration encountered unhandled error: ${message}` };
    }
    run.ref = undefined;
    await report(migration, run, `, retrying after an error: ${message}`);
    return { kind: "wait" };
  }

  async function report(migration: Migration, run: Run, delay: string): Promise<void> {
    const progress = run.rewrite === undefined ? "" : `, ${run.rewrite.progress} objects not yet migrated`;
    run.reportedAtMs = clock.monotonicMs();
    await updateStatus(migration, runningMigrationStatus(migration, progress + delay, nowOf(clock)));
  }

  /** The definition comes first, so that whoever waits for the migration finds `storedVersions` up to date. */
  async function finish(migration: Migration, failure: string | undefined): Promise<void> {
    const resource = migratedResource(migration);
    await finishDefinition(resource, failure === undefined);
    await updateStatus(migration, finishedMigrationStatus(migration, failure, nowOf(clock)));
    runs.delete(resource);
    logger.info({ migration: nameOf(migration), resource, failure }, "storage version migration finished");
  }

  function finishDefinition(name: string, hasSucceeded: boolean): Promise<void> {
    return updateDefinition(name, (definition) => migratedDefinitionStatus(definition, hasSucceeded, nowOf(clock)));
  }

  async function updateDefinition(
    name: string,
    plan: (definition: CustomResourceDefinition) => object | undefined,
  ): Promise<void> {
    const definition = await readDefinition(name);
    const status = definition && plan(definition);
    if (status === undefined) return;
    const patch = { metadata: { resourceVersion: definition?.metadata?.resourceVersion }, status };
    await client.patch(definitionRef, { name }, patch, { type: "merge", subresource: "status" });
  }

  function readDefinition(name: string): Promise<CustomResourceDefinition | undefined> {
    return client.get<CustomResourceDefinition>(definitionRef, { name }).catch(ignore(404));
  }

  async function updateStatus(migration: Migration, status: Migration["status"]): Promise<void> {
    if (stableJson(status) === stableJson(migration.status)) return;
    await client.update(migrationRef, { ...migration, status }, { subresource: "status" });
  }

  // A single worker makes the pause between writes a bound for the whole cluster.
  const controller = queueController(context, "storage-version-migrator", { concurrency: 1, reconcile });
  migrations.onChange(({ object }) => controller.queue.add(migratedResource(object)));
  return controller;
}

// Recreates the missing objects of one namespace through the API, so validation and admission apply, and compares the
// result with the backup. Objects that existed before are left as they are, which makes the command safe to repeat.
import { openCluster } from "@triarch/cluster-api";
import type { JsonObject } from "@triarch/apimachinery";
import { OperationError, type Progress } from "@triarch/reporting";
import type { Abortable, Platform, WithPlatform } from "@triarch/platform";
import { NamespaceApi } from "./api.ts";
import { Batches, independentRuns } from "./batches.ts";
import { compareNamespace } from "./comparison.ts";
import { withCurrentEndpoints } from "./endpoints.ts";
import type { RestoredTime } from "./files-plan.ts";
import { MissingFiles } from "./files.ts";
import { restoreManager } from "./managers.ts";
import { ObjectRestorer } from "./objects.ts";
import type { ObjectOutcome } from "./outcome.ts";
import {
  inCreationOrder,
  isClaim,
  isConfiguration,
  labelOf,
  skipReasons,
  volumeNameOf,
  type SavedObject,
} from "./plan.ts";
import { withKeptAddressesFirst } from "./status-plan.ts";
import { takenAddresses } from "./status.ts";
import { reserveVolumes } from "./volumes.ts";
import { belongsTo, openObjects, type ObjectSourceOptions, type SnapshotObjects } from "../inspect/snapshot-objects.ts";
import { snapshotTimeMs, systemLeasePrefix } from "../rows/file-requests.ts";
import { metadataField } from "../rows/stored-objects.ts";

export interface NamespaceRestoreOptions extends ObjectSourceOptions {
  readonly dataDir: string;
  readonly namespace: string;
  readonly dryRun?: boolean;
  readonly dropUnreadable?: boolean;
  /** Shows the wait for the files of volumes. */
  readonly progress?: Progress;
}

interface SavedNamespace {
  readonly saved: readonly SavedObject[];
  /** The PersistentVolumes that its claims name. */
  readonly volumes: ReadonlyMap<string, JsonObject>;
  readonly time: RestoredTime;
}

/**
 * Reports the objects in the order of their creation, and then each difference from the backup.
 * @returns how many objects could not be created, lack their files, or differ in a way that matters
 */
export async function restoreNamespace(
  file: string,
  options: NamespaceRestoreOptions,
  report: (outcome: ObjectOutcome) => void,
  { platform, signal }: WithPlatform & Abortable,
): Promise<{ readonly failed: number }> {
  const access = await openCluster(options, { platform });
  const backup = await readNamespace(platform, file, options, report, signal);
  await using cleanup = new AsyncDisposableStack();
  const client = cleanup.adopt(await access.connect(restoreManager), (opened) => opened.close());
  const api = new NamespaceApi(client, options.namespace);
  const dryRun = options.dryRun === true;
  const skipped = skipReasons(backup.saved);
  const wanted = backup.saved.filter((item) => !skipped.has(item));
  const ordered = inCreationOrder(await withCurrentEndpoints(api, wanted, report));
  const planned = withKeptAddressesFirst(ordered, await takenAddresses(api, ordered));
  const batches = new Batches(report, signal);
  const restorer = new ObjectRestorer({ api, planned, dryRun, report: batches.report });

  const comesFirst = (item: SavedObject): boolean => item.resource.kind === "Namespace" || isConfiguration(item);
  await batches.run(independentRuns(planned.filter(comesFirst), planned), (item) => restorer.restore(item));
  await restorer.finishConfiguration();
  const files = new MissingFiles({ platform, client, time: backup.time, progress: options.progress, signal });
  const volumes = await reserveVolumes(platform, planned.filter(isClaim), {
    api,
    volumes: backup.volumes,
    files,
    time: backup.time,
    dryRun,
    signal,
  });
  const others = independentRuns(
    planned.filter((item) => !comesFirst(item)),
    planned,
  );
  await batches.run(others, (item) => restorer.restore(item, volumes.get(item)));
  for (const [item, reason] of skipped)
    report({ label: labelOf(item), action: "skipped", notes: [{ severity: "info", text: reason }] });

  const withoutFiles = planned.filter((item) => volumes.get(item)?.hasLostFiles === true);
  const countFailed = (): number => new Set([...restorer.failed, ...withoutFiles]).size;
  if (dryRun) return { failed: countFailed() };
  await batches.run([planned], (item) => restorer.restoreManagers(item));

  // The nodes work on all requests at once, while the objects are compared.
  const lacking = planned.filter((item) => volumes.get(item)?.kind === "lacking" && !restorer.failed.has(item));
  const requests = [];
  for (const item of lacking) requests.push({ item, outcomeOf: await files.request(volumeNameOf(item.object)) });

  let failed = countFailed();
  const restored = planned.filter((item) => !restorer.failed.has(item));
  for await (const { label, description, matters } of compareNamespace(
    platform,
    api,
    { ...backup, restored },
    signal,
  )) {
    if (matters) failed += 1;
    const text = `${matters ? "differs from the backup" : "differs"}: ${description}`;
    report({ label, action: matters ? "failed" : "remark", notes: [{ severity: matters ? "failure" : "info", text }] });
  }
  for (const { item, outcomeOf } of requests) {
    const { note, hasFailed } = await outcomeOf();
    if (hasFailed) failed += 1;
    report({
      label: labelOf(item),
      action: "remark",
      notes: [{ severity: hasFailed ? "failure" : "info", text: note }],
    });
  }
  return { failed };
}

async function readNamespace(
  platform: Platform,
  file: string,
  options: NamespaceRestoreOptions,
  report: (outcome: ObjectOutcome) => void,
  signal?: AbortSignal,
): Promise<SavedNamespace> {
  await using snapshot = await openObjects(file, options, { signal, platform });
  const read = async (select: Parameters<SnapshotObjects["rows"]>[0]): Promise<readonly SavedObject[]> => {
    const items: SavedObject[] = [];
    for await (const row of snapshot.rows(select)) {
      const object = row.decode();
      if (typeof object !== "string") items.push({ resource: row.resource, object });
      else if (options.dropUnreadable === true)
        report({ label: JSON.stringify(row.key), action: "skipped", notes: [{ severity: "warning", text: object }] });
      else
        throw new OperationError("damaged", `cannot read ${JSON.stringify(row.key)}: ${object}`, {
          remedy: "nothing was changed; --drop-unreadable skips such rows",
        });
    }
    return items;
  };
  const saved = await read((key, resource) => resource.kind !== "Event" && belongsTo(options.namespace, key, resource));
  const namespace = saved.find(({ resource }) => resource.kind === "Namespace");
  if (namespace === undefined || metadataField(namespace.object, "deletionTimestamp") !== "") {
    throw new OperationError("notFound", `${file} has no active namespace "${options.namespace}"`, {
      remedy: "see `triarch snapshot get FILE namespaces`, or use an older snapshot",
    });
  }
  const keys = new Set(
    saved.filter(isClaim).map(({ object }) => `/registry/persistentvolumes/${volumeNameOf(object)}`),
  );
  const volumes = keys.size === 0 ? [] : await read((key) => keys.has(key));
  const needsTime = snapshot.atMs === undefined && volumes.length > 0;
  const leases = needsTime ? await read((key) => key.startsWith(systemLeasePrefix)) : [];
  const objectsOf = (items: readonly SavedObject[]): JsonObject[] => items.map(({ object }) => object);
  const atMs = snapshot.atMs ?? snapshotTimeMs(objectsOf(leases), objectsOf(volumes));
  return {
    saved,
    volumes: new Map(volumes.map(({ object }) => [metadataField(object, "name"), object])),
    time: { atMs, asOfMs: options.latest === true ? undefined : atMs },
  };
}

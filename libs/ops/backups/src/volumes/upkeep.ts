// The leader's pass over the cluster's own repositories: daily for the retention, and when the recipients change.
import { repositoryOf, savedRecordOf, typed } from "@triarch/apimachinery";
import type { PersistentVolume, PersistentVolumeClaim } from "@triarch/apimachinery";
import { messageOf } from "@triarch/base";
import { backupKeys, decodeRecord, encodeRecord } from "../policy/records.ts";
import { restoredRepositoryOf } from "./authorization.ts";
import { recipientsDigest } from "./passwords.ts";
import { dayMs, type VolumeRetention } from "./retention.ts";
import type { VolumeParts } from "./routes.ts";
import type { VolumeServer } from "./server.ts";
import type { VolumeSettings } from "./settings.ts";

export interface UpkeepRecord {
  /** When the last daily pass began. */
  readonly atMs: number;
  /** For whom the passwords were encrypted in the last pass. */
  readonly recipients?: string | undefined;
}

/** Does nothing unless a pass is due. One repository's failure does not hold up the others. */
export async function keepRepositories(parts: VolumeParts, signal: AbortSignal): Promise<void> {
  const { platform, server, gateway } = parts;
  const settings = await parts.settings.read("linearizable");
  const { own: place, records } = settings;
  if (place === undefined || records.policy?.stopped === true) return;
  const [row] = (await server.store.get(backupKeys.volumeUpkeep)).rows;
  const [last, keys] = [decodeRecord<UpkeepRecord>(row?.value), await parts.settings.keys(settings)];
  const [nowMs, recipients] = [platform.clock.nowMs(), recipientsDigest(keys)];
  const isDaily = last === undefined || Math.abs(nowMs - last.atMs) >= dayMs;
  if ((!isDaily && last.recipients === recipients) || (last === undefined && !(await hasSavedVolume(server)))) return;
  const repositories = await gateway.call("repositories", { place }, signal);
  // It is stored first, so that neither a failure nor a new leader prunes twice in a day.
  const value = encodeRecord({ atMs: isDaily ? nowMs : last.atMs, recipients } satisfies UpkeepRecord);
  const expectedModRevision = row?.modRevision ?? 0;
  if ((await server.store.put({ key: backupKeys.volumeUpkeep, value, expectedModRevision })).kind !== "written") return;
  const trustedNowMs = isDaily && last !== undefined ? Math.min(nowMs, last.atMs + dayMs) : undefined;
  for (const repository of repositories) {
    const current = await parts.settings.read("linearizable");
    if (
      current.records.policyRevision !== records.policyRevision &&
      current.saving.location !== settings.saving.location
    )
      return;
    try {
      const { isClaimed, isRestored } = await useOf(server, repository);
      const retention = trustedNowMs === undefined || isRestored ? undefined : retentionOf(current, trustedNowMs);
      const { removedCopies } = await gateway.call("upkeep", { place, repository, keys, retention, isClaimed }, signal);
      if (removedCopies > 0) server.logger.info({ repository, copies: removedCopies }, "deleted expired copies");
    } catch (error) {
      signal.throwIfAborted();
      server.logger.warn({ repository, error: messageOf(error) }, "cannot maintain a volume's backups");
    }
  }
}

/** @returns undefined while nothing may be deleted. Pure. */
export function retentionOf({ records, saving }: VolumeSettings, nowMs: number): VolumeRetention | undefined {
  const { policy, destinations, isRetentionHeld } = records;
  // Another running cluster with this id may have claims that this one lacks.
  const isBarred = destinations.some(
    ({ location, deniesDeletion, runningHistories = [] }) =>
      location === saving.location && (deniesDeletion === true || runningHistories.length > 0),
  );
  if (policy === undefined || saving.location === undefined || isRetentionHeld === true || isBarred) return undefined;
  const { intervalMs, keepCount, keepAgeMs, keepHourly, keepDaily, keepWeekly } = policy;
  return { intervalMs, keepCount, keepAgeMs, keepHourly, keepDaily, keepWeekly, nowMs };
}

async function hasSavedVolume({ objects }: VolumeServer): Promise<boolean> {
  const volumes = await objects.list("persistentvolumes", "cached");
  return volumes.some((volume) => savedRecordOf(typed<PersistentVolume>(volume)) !== undefined);
}

/** A claim of the same name that is bound to another volume is another claim. */
async function useOf({ objects }: VolumeServer, repository: string) {
  const [namespace = "", name = "", volumeName] = repository.split("/");
  const volumes = (await objects.list("persistentvolumes", "linearizable")).map((object) =>
    typed<PersistentVolume>(object),
  );
  const claim = await objects.get("persistentvolumeclaims", namespace, name, "linearizable");
  const boundTo = claim && (typed<PersistentVolumeClaim>(claim).spec?.volumeName || volumeName);
  const isRestored = volumes.some((volume) => restoredRepositoryOf(volume) === repository);
  const hasVolume = volumes.some((volume) => repositoryOf(volume) === repository);
  return { isRestored, isClaimed: isRestored || hasVolume || boundTo === volumeName };
}

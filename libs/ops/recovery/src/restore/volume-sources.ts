// Records where a restored cluster or a copy finds the saved files of its volumes. The servers only read from there.
import { resolve } from "node:path";
import { isLocalPathVolume, typed, type PersistentVolume } from "@triarch/apimachinery";
import { encodeRecord, isS3Url, snapshotScheduleKey, volumeSourcesAfter, volumeSourcesKey } from "@triarch/backups";
import type { VolumeDestination } from "@triarch/backups";
import { utf8 } from "@triarch/base";
import type { Platform } from "@triarch/platform";
import type { EditableRows, RowEditor } from "../rows/row-edits.ts";
import { readManifest } from "../source/bundle.ts";
import { s3Location, type S3Options } from "../source/s3-options.ts";
import type { OpenSnapshot } from "../source/source.ts";

const volumesPrefix = "/registry/persistentvolumes/";

/**
 * The sources are the place that the snapshot is read from, and the destinations of the original's policies, because a
 * server's own folder or a single file has no volumes beside it.
 * @param presentClusterId of the data directory, for a plain snapshot, which names no cluster
 */
export function volumeSourcesEditor(
  platform: Platform,
  { archive, attachments, recovery }: Pick<OpenSnapshot, "archive" | "attachments" | "recovery">,
  options: S3Options,
  presentClusterId: string | undefined,
): RowEditor {
  const edit = (rows: EditableRows): string[] => {
    const clusterId = archive?.cluster ?? readManifest(attachments)?.clusterId ?? presentClusterId;
    const volumes = [...rows.objects(volumesPrefix)].map(([, object]) => typed<PersistentVolume>(object));
    if (clusterId === undefined || !volumes.some(isLocalPathVolume)) return [];
    const destinationAt = (location: string): VolumeDestination =>
      isS3Url(location)
        ? { kind: "bucket", s3: s3Location(location, options, { platform }) }
        : { kind: "directory", path: resolve(location) };
    const newest = recovery?.opened[0]?.policy;
    const record = volumeSourcesAfter({
      clusterId,
      origin: archive && destinationAt(archive.location),
      policies: [newest === undefined ? undefined : utf8(newest), rows.value(snapshotScheduleKey)],
      earlier: rows.value(volumeSourcesKey),
    });
    if (record.sources.length > 0) rows.put(volumeSourcesKey, encodeRecord(record));
    return [];
  };
  return { prefixes: [volumesPrefix, volumeSourcesKey, snapshotScheduleKey], edit };
}

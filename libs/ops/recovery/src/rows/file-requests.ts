// Makes a restored cluster bring back the files of each local-path volume that lacks them. Pure.
//
// Every request is `onlyIfMissing`, so files that survived are never rolled back. Requests of the past are dropped: they
// were served since, and would replace what has been written after that.
import {
  copyReportAnnotation,
  directoryStateOf,
  fileRestore,
  fileRestoreOf,
  localPathNode,
  parseTime,
  repositoryOf,
  savedRecordOf,
  volumeAnnotations,
  volumeCopies,
  volumeDirectory,
  volumeStandby,
  withVolumeAnnotations,
  type FileRestore,
  type Lease,
  type Node,
  type PersistentVolume,
} from "@triarch/apimachinery";
import type { EditableRows, RowEditor } from "./row-edits.ts";

export interface FileRequestOptions {
  /** Of every request. */
  readonly id: string;
  /** `snapshot`: a file that does not say when it was taken. */
  readonly asOf: number | "latest" | "snapshot";
  readonly isCopy: boolean;
}

const [volumePrefix, nodePrefix] = ["/registry/persistentvolumes/", "/registry/minions/"];
/** The scheduler and the controller manager renew theirs every two seconds, and no tenant can write there. */
export const systemLeasePrefix = "/registry/leases/kube-system/";
const claimsListedMax = 30;

/** It keeps the changes of the editors before it. */
export class FileRequests implements RowEditor {
  readonly prefixes = [volumePrefix, nodePrefix, systemLeasePrefix];
  /** For the operator, once the rows are edited. */
  readonly lines: string[] = [];
  readonly #options: FileRequestOptions;

  constructor(options: FileRequestOptions) {
    this.#options = options;
  }

  edit(rows: EditableRows): readonly string[] {
    const { id, asOf, isCopy } = this.#options;
    const volumes = [...rows.editedObjects(volumePrefix)].map(([key, row]) => [key, row as PersistentVolume] as const);
    const leases = [...rows.objects(systemLeasePrefix)].map(([, lease]) => lease as Lease);
    const restored = volumes.map(([, volume]) => volume).filter(getsFilesBack);
    const asOfMs = asOf === "snapshot" ? snapshotTimeMs(leases, restored) : asOf === "latest" ? undefined : asOf;
    for (const [key, volume] of volumes) {
      const repository = getsFilesBack(volume) ? repositoryOf(volume) : undefined;
      if (repository === undefined && fileRestoreOf(volume) === undefined) continue;
      const request: FileRestore | undefined =
        repository === undefined
          ? undefined
          : { id, source: { kind: "backup", repository, asOfMs }, onlyIfMissing: true };
      const edited = withVolumeAnnotations(volume, {
        [fileRestore.requestAnnotation]: request && JSON.stringify(request),
        ...(directoryStateOf(volume) === "requested" && { [volumeDirectory.stateAnnotation]: "expected" }),
        ...(isCopy && request !== undefined && detachedFromOriginal(volume)),
      });
      rows.putObject(key, edited);
    }
    forgetReports(rows);
    this.lines.push(...notice(restored, isCopy));
    return [];
  }
}

export function getsFilesBack(volume: PersistentVolume): boolean {
  return localPathNode(volume) !== undefined && volume.status?.phase === "Bound" && repositoryOf(volume) !== undefined;
}

/** When a snapshot was taken, at most two seconds early. @returns undefined if nothing in it shows that */
export function snapshotTimeMs(leases: readonly Lease[], volumes: readonly PersistentVolume[]): number | undefined {
  const timesMs = [
    ...leases.map(({ spec }) => parseTime(spec?.renewTime ?? "") ?? 0),
    ...volumes.map((volume) => savedRecordOf(volume)?.atMs ?? 0),
  ];
  return Math.floor(timesMs.reduce((latest, atMs) => Math.max(latest, atMs), 0)) || undefined;
}

/** The copy keeps the original's Nodes, which never report. A node that does not exist makes the volume move. */
function detachedFromOriginal(volume: PersistentVolume): Readonly<Record<string, string | undefined>> {
  return {
    [volumeCopies.savedAnnotation]: undefined,
    [volumeStandby.holdingAnnotation]: undefined,
    [volumeStandby.requestAnnotation]: undefined,
    [volumeAnnotations.selectedNode]: `${localPathNode(volume)}.of-the-original`,
  };
}

/** A lost machine's Node is still Ready at first. Without its report, no volume is moved to it. */
function forgetReports(rows: EditableRows): void {
  for (const [key, node] of rows.editedObjects(nodePrefix)) {
    const { metadata } = node as Node;
    const all = metadata?.annotations ?? {};
    const { [volumeCopies.reportAnnotation]: report, [copyReportAnnotation]: _copies, ...annotations } = all;
    if (report !== undefined) rows.putObject(key, { ...node, metadata: { ...metadata, annotations } });
  }
}

function notice(volumes: readonly PersistentVolume[], isCopy: boolean): readonly string[] {
  if (volumes.length === 0) return [];
  const claims = volumes.map((volume) => {
    const { claimRef } = volume.spec ?? {};
    const saved = savedRecordOf(volume);
    const time = saved === undefined ? "no saved copy is recorded" : `saved at ${new Date(saved.atMs).toISOString()}`;
    return `  ${claimRef?.namespace}/${claimRef?.name} on ${localPathNode(volume)}: ${time}`;
  });
  return [
    isCopy
      ? "The files of local-path volumes come from the original's backups, onto the copy's own nodes:"
      : "Files of local-path volumes that survived are kept as they are. Missing ones come back from the backups, " +
        "on another node once you have deleted a lost machine's Node:",
    ...claims.toSorted().slice(0, claimsListedMax),
    ...(claims.length > claimsListedMax ? [`  and ${claims.length - claimsListedMax} more`] : []),
    "Their pods wait meanwhile. `triarch volume list` shows the progress, and which time each volume's files are of.",
  ];
}

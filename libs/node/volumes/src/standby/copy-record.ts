// The record `holding` in a volume's `work`: which history its files belong to, and what they are a copy of.
import { join } from "node:path";
import { jsonObjectOf } from "@triarch/apimachinery";
import type { Platform } from "@triarch/platform";
import type { Home } from "../pool/home.ts";
import { runProgram, script } from "../programs/program.ts";
import { VolumeError } from "../programs/volume-error.ts";

export interface CopyRecord {
  /** As in `Holding`. */
  readonly lineage: string;
  readonly generation: number;
  /** Counts only for a standby. `isPoint`: it is one moment of the volume. */
  readonly copy?: { readonly id: string; readonly atMs: number; readonly isPoint: boolean } | undefined;
  /** Of a standby: the node that held the volume when it was last updated. */
  readonly holder?: string | undefined;
  /** The id of the handover with which it became the volume. */
  readonly arrivedFor?: string | undefined;
}

/** An update of a standby, in `incoming` or `pending`. */
export interface Update {
  readonly record: CopyRecord;
  readonly isPartial: boolean;
  readonly shape: number | undefined;
}

export const recordName = "holding";

/** @returns undefined for an empty text. @throws VolumeError for a later format */
export function parseStored<T extends CopyRecord | Update>(text: string): T | undefined {
  const { formatVersion, ...stored } = jsonObjectOf(text) ?? {};
  if (formatVersion === undefined) return undefined;
  if (formatVersion === 1) return stored as unknown as T;
  throw new VolumeError("program", "the record of a volume's copy is of a later release; upgrade this node");
}

export async function readRecord(platform: Platform, home: Home, signal: AbortSignal): Promise<CopyRecord | undefined> {
  return readStored<CopyRecord>(platform, join(home.work, recordName), signal);
}

export function writeRecord(platform: Platform, home: Home, record: CopyRecord, signal: AbortSignal): Promise<void> {
  return writeStored(platform, join(home.work, recordName), record, signal);
}

export async function readStored<T extends CopyRecord | Update>(
  platform: Platform,
  file: string,
  signal: AbortSignal,
): Promise<T | undefined> {
  const command = script('[ ! -e "$1" ] || cat -- "$1"', file);
  return parseStored<T>(await runProgram(platform, command, { signal, purpose: `read ${file}` }));
}

/** It appears whole, and is on the disk when this resolves. */
export async function writeStored(
  platform: Platform,
  file: string,
  content: CopyRecord | Update,
  signal: AbortSignal,
): Promise<void> {
  const text = `umask 077; mkdir -p -- "\${1%/*}"
    echo "$2" > "$1.new"; sync -- "$1.new"; mv -T -- "$1.new" "$1"; sync -- "\${1%/*}"`;
  const command = script(text, file, JSON.stringify({ ...content, formatVersion: 1 }));
  await runProgram(platform, command, { signal, purpose: `write ${file}` });
}

// The plaintext of a recovery file: what a rebuild needs beside the snapshots, and what a restore must not rewind.
// It is JSON, so that `age --decrypt` and `jq` can read it. Pure.
import { utf8 } from "@triarch/base";
import { BackupError } from "../io/errors.ts";
import type { Attachments } from "../io/archives.ts";
import { decodeRecord, type PolicyState } from "../policy/records.ts";

export interface RecoveryContent extends PolicyState {
  /** As in a bundle. */
  readonly files: Attachments;
}

/** The attachment that holds the hexadecimal key of a sealed series. */
export const sealingKeyName = "sealing.key";

/** @param name the file's own, so that an old one cannot be passed off as the newest by renaming it */
export function encodeRecoveryFile(name: string, { files, policy, isHeld }: RecoveryContent): Uint8Array {
  const encoded = [...files].map(([path, content]) => [path, Buffer.from(content).toString("base64")] as const);
  return utf8(JSON.stringify({ formatVersion: 1, name, policy, isHeld, files: Object.fromEntries(encoded) }));
}

/** @throws BackupError */
export function decodeRecoveryFile(name: string, plain: Uint8Array): RecoveryContent {
  const parsed = decodeRecord<Readonly<Record<string, unknown>>>(plain) ?? {};
  const { formatVersion, policy, isHeld } = parsed;
  if (formatVersion !== 1) throw new BackupError("its format is unknown; use the version of triarch that wrote it");
  if (parsed["name"] !== name) throw new BackupError("it was written under another name");
  const files = new Map<string, Uint8Array>();
  for (const [path, content] of Object.entries(Object(parsed["files"]) as object))
    if (typeof content === "string") files.set(path, Buffer.from(content, "base64"));
  if (
    !files.has("manifest.json") ||
    typeof isHeld !== "boolean" ||
    (policy !== undefined && typeof policy !== "string")
  )
    throw new BackupError("it is incomplete");
  return { files, policy, isHeld };
}

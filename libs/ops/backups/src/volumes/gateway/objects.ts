// The files of one cluster's repositories, in a directory or a bucket.
import { createHash } from "node:crypto";
import type { Chunks } from "../../io/files.ts";
import { rejection } from "../orders.ts";

export interface StoredObject {
  /** Below the folder that was listed. */
  readonly name: string;
  readonly sizeBytes: number;
  /** By the destination's clock. */
  readonly modifiedAtMs: number;
}

export interface Listing {
  readonly objects: readonly StoredObject[];
  /** Empty in a recursive listing. */
  readonly folders: readonly string[];
}

/** `last` is included, and may lie beyond the end. */
export interface ByteRange {
  readonly first: number;
  readonly last: number | undefined;
}

export interface Download {
  readonly totalBytes: number;
  /** Of `chunks`. It is 0 if the range begins beyond the end. */
  readonly sizeBytes: number;
  /** It holds a file or a connection until it has been iterated. */
  readonly chunks: Chunks;
}

export interface Upload {
  readonly sha256: string;
  readonly sizeBytes: number;
  /** Fails before its last byte unless it has that hash and size. */
  readonly chunks: Chunks;
}

/** Each call has a timeout, and throws BackupError. A folder's name is empty or ends in a slash. */
export interface Objects extends Disposable {
  list(folder: string, depth: "flat" | "recursive"): Promise<Listing>;
  stat(name: string): Promise<Omit<StoredObject, "name"> | undefined>;
  read(name: string, range?: ByteRange): Promise<Download | undefined>;
  /** The object appears only when it is complete and durable. */
  write(name: string, content: Uint8Array | Upload): Promise<void>;
  /** @returns false if a lock or a policy forbids it */
  remove(name: string): Promise<boolean>;
  /** Removes the folders that hold no file, in and above this one. */
  tidy(folder: string): Promise<void>;
}

/** About 2 TB in packs of 16 MiB. A longer listing fails. */
export const listedObjectsMax = 150_000;
/** A marker's content means nothing, but some services mistake an empty object for a folder. */
export const markerContent = Buffer.from("\n");

/** Holds each chunk back until the next one comes, so that no destination gets the end of a wrong object. */
export async function* verified(chunks: Chunks, sha256: string, sizeBytes: number): Chunks {
  const hash = createHash("sha256");
  let [held, seenBytes]: [Uint8Array | undefined, number] = [undefined, 0];
  for await (const chunk of chunks) {
    if (chunk.length === 0) continue;
    seenBytes += chunk.length;
    if (seenBytes > sizeBytes) break;
    hash.update(chunk);
    if (held !== undefined) yield held;
    held = chunk;
  }
  if (seenBytes !== sizeBytes || hash.digest("hex") !== sha256)
    throw rejection(400, "an object's name must be the SHA-256 of its content; nothing was written");
  if (held !== undefined) yield held;
}

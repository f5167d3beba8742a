// Encryption, packing and S3 requests. They run on the transfer thread, so that they never delay the store's thread.
import { buffer } from "node:stream/consumers";
import { Readable } from "node:stream";
import { ignoreMissing } from "@triarch/base";
import type { Platform } from "@triarch/platform";
import { bundleArchive } from "../io/archives.ts";
import { chunksOf } from "../io/unpack.ts";
import { encrypterOf, type Protection } from "../io/protection.ts";
import { gzipped, syncPath, writeChunks } from "../io/files.ts";
import { openS3Folder } from "../io/open-s3.ts";
import { readBundle, type BundleDescription } from "../io/bundle-files.ts";
import type { S3Folder } from "../io/s3-folder.ts";
import type { S3Location } from "../io/s3-location.ts";
import { clusterOfSeries, isSameHistory, parseSnapshotName } from "../catalog/names.ts";
import { silenceMsMin } from "../catalog/retention.ts";
import { listBucket, listBucketAtOnce, type BucketListing } from "./archive-folder.ts";

export interface PackRequest {
  readonly snapshotFile: string;
  readonly output: string;
  readonly compress: boolean;
  readonly protection: Protection;
  readonly bundle: BundleDescription | undefined;
}

export interface BucketTraits {
  readonly isVersioned: boolean;
  readonly deniesDeletion: boolean;
}

/** Arguments and results are cloned between threads. Methods throw BackupError or EncryptionError. */
export class Transfers {
  readonly #platform: Platform;
  #bucket: { readonly key: string; readonly folder: Promise<S3Folder> } | undefined;
  /** A location that holds many objects of other programs. */
  #crowdedUrl: string | undefined;
  #pageSize: number | undefined;

  constructor(platform: Platform) {
    this.#platform = platform;
  }

  async encrypt(content: Uint8Array, protection: Protection): Promise<Uint8Array> {
    return buffer((await encrypterOf(protection, { platform: this.#platform }))(Readable.from([content])));
  }

  /** @returns the size of the synced output */
  async pack({ snapshotFile, output, compress, protection, bundle }: PackRequest): Promise<number> {
    const encrypt = await encrypterOf(protection, { platform: this.#platform });
    const content = bundle
      ? bundleArchive(snapshotFile, await readBundle(bundle, { platform: this.#platform }), {
          platform: this.#platform,
        })
      : chunksOf(snapshotFile, { platform: this.#platform });
    const sizeBytes = await writeChunks(output, encrypt(compress ? gzipped(content) : content), {
      platform: this.#platform,
    });
    await syncPath(output, { platform: this.#platform });
    return sizeBytes;
  }

  /** @param only one folder; default: all */
  list(location: S3Location, only?: string): Promise<BucketListing> {
    return this.#using(location, async (folder) => {
      if (only !== undefined) return listBucket(folder, [only]);
      const listing = this.#crowdedUrl === location.url ? undefined : await listBucketAtOnce(folder, this.#pageSize);
      this.#pageSize = listing?.pageSize;
      if (listing === undefined) this.#crowdedUrl = location.url;
      return listing ?? listBucket(folder);
    });
  }

  async put(location: S3Location, name: string, content: Uint8Array): Promise<void> {
    await this.#using(location, (folder) => folder.put(name, content));
  }

  /** @returns false if the file has been merged or deleted meanwhile */
  async uploadSmallFile(location: S3Location, name: string, file: string): Promise<boolean> {
    const content = await this.#platform.files.readFile(file).catch(ignoreMissing);
    if (content !== undefined) await this.#using(location, (folder) => folder.put(name, content));
    return content !== undefined;
  }

  async uploadSnapshot(location: S3Location, name: string, file: string): Promise<void> {
    await this.#using(location, (folder) => folder.upload(name, file));
    const { series = "", revision = 0, atMs = 0 } = parseSnapshotName(name) ?? {};
    const isAbandoned = (other: string): boolean => {
      const parsed = parseSnapshotName(other);
      if (parsed?.series === undefined || clusterOfSeries(parsed.series) !== clusterOfSeries(series)) return false;
      // Another history's cluster may be running.
      return isSameHistory(parsed.series, series) ? parsed.revision <= revision : atMs - parsed.atMs > silenceMsMin;
    };
    // Listing unfinished uploads is a permission of its own, which backups do not depend on.
    await this.#using(location, (folder) => folder.abortUploads(isAbandoned).catch(() => undefined));
  }

  /** @returns false if the bucket denies it */
  remove(location: S3Location, name: string): Promise<boolean> {
    return this.#using(location, (folder) => folder.removeUnlessDenied(name));
  }

  /**
   * Uses each permission that backups need. A multipart upload needs more than a small one under SSE-KMS.
   * @param name never used before, because a locked object cannot be replaced
   */
  probe(location: S3Location, name: string, file: string): Promise<BucketTraits> {
    return this.#using(location, async (folder) => {
      await folder.list({ startingWith: name });
      const { isVersioned: hasVersionId } = await folder.put(name, new Uint8Array(1));
      const removal = await folder.tryToRemove(name);
      await folder.upload(`${name}-parts`, file);
      await folder.removeUnlessDenied(`${name}-parts`);
      // R2 gives each object a version id, and keeps no versions. With versioning suspended, S3 adds only the marker.
      return { isVersioned: hasVersionId && removal === "marked", deniesDeletion: removal === "denied" };
    });
  }

  /** After a failure the credentials and CAs are read again, so that a corrected file takes effect. */
  async #using<T>(location: S3Location, request: (folder: S3Folder) => Promise<T>): Promise<T> {
    const key = JSON.stringify(location);
    if (this.#bucket?.key !== key) this.#bucket = { key, folder: openS3Folder(location, { platform: this.#platform }) };
    const bucket = this.#bucket;
    try {
      return await request(await bucket.folder);
    } catch (error) {
      if (this.#bucket === bucket) this.#bucket = undefined;
      throw error;
    }
  }
}

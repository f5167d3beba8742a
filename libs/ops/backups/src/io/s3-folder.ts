// The objects below one prefix of a bucket. Loaded on demand, because the SDK is large.
import { createHash } from "node:crypto";
import {
  AbortMultipartUploadCommand,
  CompleteMultipartUploadCommand,
  CreateMultipartUploadCommand,
  DeleteObjectCommand,
  GetObjectCommand,
  ListMultipartUploadsCommand,
  ListObjectsV2Command,
  PutObjectCommand,
  S3ServiceException,
  UploadPartCommand,
  type CompletedPart,
  type S3Client,
} from "@aws-sdk/client-s3";
import type { Platform } from "@triarch/platform";
import { BackupError, explaining } from "./errors.ts";
import { writeChunks, type Chunks, type WriteLimits } from "./files.ts";
import { createS3Client } from "./s3-client.ts";
import { parseS3Location, type S3Location } from "./s3-location.ts";

const partBytesMin = 8 * 1024 * 1024;
const partsMax = 10_000;
const abortTimeoutMs = 5_000;
/** A small object is sent again after this time, plus a millisecond for each 50 bytes, if its connection is silent. */
const putTimeoutMs = 10_000;
/** For each page. */
const listTimeoutMs = 20_000;
/** A policy or a retention lock forbids the request. Some services report a lock as a conflict. */
const denialStatusCodes = [403, 409];

interface ListOptions {
  readonly startingWith?: string;
  readonly pageSize?: number;
  /** Otherwise objects in folders below `startingWith` are left out. */
  readonly isRecursive?: boolean;
}

interface ListedObject {
  readonly name: string;
  readonly sizeBytes: number;
}

/** Every method throws BackupError. Each request is attempted at most three times. */
export class S3Folder implements Disposable {
  readonly #platform: Platform;
  readonly #client: S3Client;
  readonly #bucket: string;
  readonly #prefix: string;
  readonly #options: { readonly abortSignal?: AbortSignal };

  private constructor(platform: Platform, client: S3Client, location: S3Location, signal: AbortSignal | undefined) {
    this.#platform = platform;
    const { bucket, prefix } = parseS3Location(location);
    this.#client = client;
    this.#bucket = bucket;
    this.#prefix = prefix;
    this.#options = signal === undefined ? {} : { abortSignal: signal };
  }

  static async open(platform: Platform, location: S3Location, signal?: AbortSignal): Promise<S3Folder> {
    parseS3Location(location);
    const client = await explaining("cannot use S3", () => createS3Client(platform, location, platform.process.env));
    return new S3Folder(platform, client, location, signal);
  }

  urlOf(name: string): string {
    return `s3://${this.#bucket}/${this.#prefix}${name}`;
  }

  /** Follows all pages. */
  async list(options: ListOptions = {}): Promise<ListedObject[]> {
    const objects = [];
    for await (const page of this.pages(options)) objects.push(...page);
    return objects;
  }

  /** Each takes one request. */
  async *pages({ startingWith = "", pageSize = 1_000, isRecursive }: ListOptions): AsyncGenerator<ListedObject[]> {
    const request = {
      Bucket: this.#bucket,
      Prefix: this.#prefix + startingWith,
      Delimiter: isRecursive ? undefined : "/",
    };
    let ContinuationToken: string | undefined;
    do {
      const command = new ListObjectsV2Command({ ...request, MaxKeys: pageSize, ContinuationToken });
      const { Contents = [], NextContinuationToken: next } = await explaining(`cannot list ${this.urlOf("")}`, () =>
        this.#client.send(command, this.#within(listTimeoutMs)),
      );
      yield Contents.map(({ Key = "", Size = 0 }) => ({ name: Key.slice(this.#prefix.length), sizeBytes: Size }));
      ContinuationToken = next === ContinuationToken ? undefined : next;
    } while (ContinuationToken);
  }

  /** The object appears only when it is complete; a failed upload leaves an existing one unchanged. */
  upload(name: string, file: string, onProgress?: (sizeBytes: number) => void): Promise<void> {
    return explaining(`cannot upload ${this.urlOf(name)}`, async () => {
      const highWaterMark = Math.max(partBytesMin, Math.ceil((await this.#platform.files.stat(file)).size / partsMax));
      const { UploadId } = await this.#client.send(new CreateMultipartUploadCommand(this.#object(name)), this.#options);
      const upload = { ...this.#object(name), UploadId };
      try {
        const Parts: CompletedPart[] = [];
        for await (const Body of this.#platform.files.createReadStream(file, { highWaterMark }) as Chunks) {
          const PartNumber = Parts.length + 1;
          const ContentMD5 = createHash("md5").update(Body).digest("base64");
          const { ETag } = await this.#client.send(
            new UploadPartCommand({ ...upload, PartNumber, Body, ContentMD5 }),
            this.#options,
          );
          onProgress?.(Parts.length * highWaterMark + Body.length);
          Parts.push({ PartNumber, ETag });
        }
        await this.#client.send(
          new CompleteMultipartUploadCommand({ ...upload, MultipartUpload: { Parts } }),
          this.#options,
        );
      } catch (error) {
        // If the server is unreachable, `abortUploads` removes the parts later.
        const options = { abortSignal: this.#platform.timers.timeout(abortTimeoutMs) };
        await this.#client.send(new AbortMultipartUploadCommand(upload), options).catch(() => undefined);
        throw error;
      }
    });
  }

  /** Uploads a small object in one request. */
  async put(name: string, Body: Uint8Array): Promise<{ readonly isVersioned: boolean }> {
    const ContentMD5 = createHash("md5").update(Body).digest("base64");
    const options = this.#within(putTimeoutMs + Math.ceil(Body.length / 50));
    const { VersionId = "null" } = await explaining(`cannot upload ${this.urlOf(name)}`, () =>
      this.#client.send(new PutObjectCommand({ ...this.#object(name), Body, ContentMD5 }), options),
    );
    return { isVersioned: VersionId !== "null" };
  }

  /** Downloads a small object into memory. */
  read(name: string, sizeBytesMax: number): Promise<Uint8Array> {
    return explaining(`cannot download ${this.urlOf(name)}`, async () => {
      const { Body } = await this.#client.send(new GetObjectCommand(this.#object(name)), this.#options);
      const chunks = [];
      let sizeBytes = 0;
      for await (const chunk of Body as Chunks) {
        sizeBytes += chunk.length;
        if (sizeBytes > sizeBytesMax) throw new RangeError(`it is larger than ${sizeBytesMax} bytes`);
        chunks.push(chunk);
      }
      return Buffer.concat(chunks);
    });
  }

  /** Discards the parts of up to one page of unfinished uploads. @returns their names */
  abortUploads(isStale: (name: string) => boolean): Promise<string[]> {
    return explaining(`cannot abort unfinished uploads in ${this.urlOf("")}`, async () => {
      const request = new ListMultipartUploadsCommand({ Bucket: this.#bucket, Prefix: this.#prefix });
      const aborted = [];
      for (const { Key = "", UploadId } of (await this.#client.send(request, this.#options)).Uploads ?? []) {
        const name = Key.slice(this.#prefix.length);
        if (!isStale(name)) continue;
        await this.#client.send(new AbortMultipartUploadCommand({ ...this.#object(name), UploadId }), this.#options);
        aborted.push(name);
      }
      return aborted;
    });
  }

  download(name: string, file: string, limits: WriteLimits = {}): Promise<number> {
    return explaining(`cannot download ${this.urlOf(name)}`, async () => {
      const { Body } = await this.#client.send(new GetObjectCommand(this.#object(name)), this.#options);
      return writeChunks(file, Body as Chunks, { ...limits, platform: this.#platform });
    });
  }

  async remove(name: string): Promise<void> {
    await this.#delete(name);
  }

  /** @returns false if a lock or a policy forbids it */
  async removeUnlessDenied(name: string): Promise<boolean> {
    return (await this.tryToRemove(name)) !== "denied";
  }

  /** @returns `marked` if the bucket keeps the object behind a delete marker, as a versioned one does */
  async tryToRemove(name: string): Promise<"removed" | "marked" | "denied"> {
    try {
      return (await this.#delete(name)).DeleteMarker === true ? "marked" : "removed";
    } catch (error) {
      const cause = error instanceof BackupError ? error.cause : undefined;
      if (cause instanceof S3ServiceException && denialStatusCodes.includes(cause.$metadata.httpStatusCode ?? 0))
        return "denied";
      throw error;
    }
  }

  #delete(name: string): Promise<{ readonly DeleteMarker?: boolean | undefined }> {
    return explaining(`cannot delete ${this.urlOf(name)}`, () =>
      this.#client.send(new DeleteObjectCommand(this.#object(name)), this.#options),
    );
  }

  [Symbol.dispose](): void {
    this.#client.destroy();
  }

  #within(timeoutMs: number): { readonly abortSignal: AbortSignal } {
    const timeout = this.#platform.timers.timeout(timeoutMs);
    return { abortSignal: AbortSignal.any([timeout, this.#options.abortSignal ?? timeout]) };
  }

  #object(name: string): { Bucket: string; Key: string } {
    return { Bucket: this.#bucket, Key: this.#prefix + name };
  }
}

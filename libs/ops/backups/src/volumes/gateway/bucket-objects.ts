// Repositories in a bucket. Loaded on demand, because the SDK is large.
import { hash } from "node:crypto";
import { Readable } from "node:stream";
import { buffer } from "node:stream/consumers";
import {
  DeleteObjectCommand,
  GetObjectCommand,
  HeadObjectCommand,
  ListObjectsV2Command,
  PutObjectCommand,
  S3ServiceException,
  type S3Client,
} from "@aws-sdk/client-s3";
import { StatusError } from "@triarch/apimachinery";
import type { Platform } from "@triarch/platform";
import { BackupError, explaining } from "../../io/errors.ts";
import type { Chunks } from "../../io/files.ts";
import { createS3Client } from "../../io/s3-client.ts";
import { parseS3Location, type S3Location } from "../../io/s3-location.ts";
import { volumesFolder } from "../../policy/volumes.ts";
import { listedObjectsMax, type ByteRange, type Download, type Listing } from "./objects.ts";
import type { Objects, StoredObject, Upload } from "./objects.ts";

/** For a request with a small body. The transport cuts a transfer that is silent. */
const callMsMax = 60_000;
/** An upload up to this size is held in memory, so that it has an MD5 and can be repeated. */
const bufferedBytesMax = 256 * 1024;
/** A policy or a retention lock forbids the request. Some services report a lock as a conflict. */
const denialStatusCodes = [403, 409];

export class BucketObjects implements Objects {
  readonly #platform: Platform;
  readonly #client: S3Client;
  readonly #bucket: string;
  readonly #prefix: string;
  /** A bucket with Object Lock demands a checksum, which some other services reject. A stream has no MD5 in advance. */
  #needsChecksum = false;

  private constructor(platform: Platform, client: S3Client, location: S3Location, clusterId: string) {
    const { bucket, prefix } = parseS3Location(location);
    this.#platform = platform;
    this.#client = client;
    this.#bucket = bucket;
    this.#prefix = `${prefix}${volumesFolder}${clusterId}/`;
  }

  static async open(platform: Platform, location: S3Location, clusterId: string): Promise<BucketObjects> {
    const client = await explaining("cannot use S3", () => createS3Client(platform, location, platform.process.env));
    return new BucketObjects(platform, client, location, clusterId);
  }

  async list(folder: string, depth: "flat" | "recursive"): Promise<Listing> {
    const Prefix = this.#prefix + folder;
    const request = { Bucket: this.#bucket, Prefix, Delimiter: depth === "flat" ? "/" : undefined };
    const [objects, folders]: [StoredObject[], string[]] = [[], []];
    let ContinuationToken: string | undefined;
    do {
      const command = new ListObjectsV2Command({ ...request, ContinuationToken });
      const page = await this.#call("list", folder, () => this.#client.send(command, this.#deadline()));
      for (const { Key = "", Size = 0, LastModified } of page.Contents ?? []) {
        const modifiedAtMs = LastModified?.getTime() ?? this.#platform.clock.nowMs();
        if (!Key.endsWith("/")) objects.push({ name: Key.slice(Prefix.length), sizeBytes: Size, modifiedAtMs });
      }
      for (const { Prefix: below = "" } of page.CommonPrefixes ?? []) folders.push(below.slice(Prefix.length, -1));
      if (objects.length + folders.length > listedObjectsMax)
        throw new BackupError(`${this.#urlOf(folder)} has more than ${listedObjectsMax} objects`);
      ContinuationToken = page.NextContinuationToken === ContinuationToken ? undefined : page.NextContinuationToken;
    } while (ContinuationToken);
    return { objects, folders };
  }

  stat(name: string): Promise<Omit<StoredObject, "name"> | undefined> {
    return this.#call("read", name, async () => {
      const command = new HeadObjectCommand(this.#object(name));
      const found = await this.#client.send(command, this.#deadline()).catch(ignoring([404]));
      const modifiedAtMs = found?.LastModified?.getTime() ?? this.#platform.clock.nowMs();
      return found && { sizeBytes: found.ContentLength ?? 0, modifiedAtMs };
    });
  }

  read(name: string, range?: ByteRange): Promise<Download | undefined> {
    return this.#call("read", name, async () => {
      const Range = range && `bytes=${range.first}-${range.last ?? ""}`;
      try {
        const found = await this.#client.send(new GetObjectCommand({ ...this.#object(name), Range }));
        const { ContentLength: sizeBytes = 0, ContentRange = `/${sizeBytes}`, Body } = found;
        return { totalBytes: Number(ContentRange.split("/")[1]), sizeBytes, chunks: Body as Chunks };
      } catch (error) {
        if (statusOf(error) === 416) return { totalBytes: 0, sizeBytes: 0, chunks: Readable.from([]) };
        return ignoring([404])(error);
      }
    });
  }

  async write(name: string, content: Uint8Array | Upload): Promise<void> {
    if ("chunks" in content && content.sizeBytes > bufferedBytesMax) return this.#stream(name, content);
    const Body = "chunks" in content ? await buffer(content.chunks) : content;
    const command = new PutObjectCommand({ ...this.#object(name), Body, ContentMD5: hash("md5", Body, "base64") });
    await this.#call("upload", name, () => this.#client.send(command, this.#deadline()));
  }

  remove(name: string): Promise<boolean> {
    return this.#call("delete", name, async () => {
      const command = new DeleteObjectCommand(this.#object(name));
      return (await this.#client.send(command, this.#deadline()).catch(ignoring(denialStatusCodes))) !== undefined;
    });
  }

  /** A bucket has no folders of its own. */
  tidy(): Promise<void> {
    return Promise.resolve();
  }

  [Symbol.dispose](): void {
    this.#client.destroy();
  }

  /** One attempt, because the bytes are not kept. restic repeats it. */
  async #stream(name: string, { sha256, sizeBytes, chunks }: Upload): Promise<void> {
    const Body = Readable.from(chunks, { objectMode: false });
    const ChecksumSHA256 = this.#needsChecksum ? Buffer.from(sha256, "hex").toString("base64") : undefined;
    const command = new PutObjectCommand({ ...this.#object(name), Body, ContentLength: sizeBytes, ChecksumSHA256 });
    // The signature then covers the content, which the service verifies.
    command.middlewareStack.add(
      (next) => (args) => {
        (args.request as { headers: Record<string, string> }).headers["x-amz-content-sha256"] = sha256;
        return next(args);
      },
      { step: "build" },
    );
    try {
      await this.#call("upload", name, () => this.#client.send(command));
    } catch (error) {
      if (Body.errored instanceof StatusError) throw Body.errored;
      const { cause } = error as Error;
      if (statusOf(cause) === 400 && /content-md5|checksum/i.test((cause as Error).message)) this.#needsChecksum = true;
      throw error;
    } finally {
      Body.destroy();
    }
  }

  #call<T>(verb: string, name: string, work: () => Promise<T>): Promise<T> {
    return explaining(`cannot ${verb} ${this.#urlOf(name)}`, () =>
      work().catch((cause: unknown) => {
        if (verb !== "read" || statusOf(cause) !== 403) throw cause;
        const remedy = "the servers' credentials need the permission GetObject";
        throw new BackupError(`cannot read ${this.#urlOf(name)}: access is denied; ${remedy}`, { cause });
      }),
    );
  }

  #deadline(): { readonly abortSignal: AbortSignal } {
    return { abortSignal: this.#platform.timers.timeout(callMsMax) };
  }

  #object(name: string): { Bucket: string; Key: string } {
    return { Bucket: this.#bucket, Key: this.#prefix + name };
  }

  #urlOf(name: string): string {
    return `s3://${this.#bucket}/${this.#prefix}${name}`;
  }
}

function statusOf(error: unknown): number | undefined {
  return error instanceof S3ServiceException ? error.$metadata.httpStatusCode : undefined;
}

function ignoring(statusCodes: readonly number[]): (error: unknown) => undefined {
  return (error) => {
    if (!statusCodes.includes(statusOf(error) ?? 0)) throw error;
  };
}

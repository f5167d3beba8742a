// Reads one file from an archive in memory.
import { on } from "node:events";
import type { Readable } from "node:stream";
import { buffer } from "node:stream/consumers";
import { promisify } from "node:util";
import tar, { type Headers } from "tar-stream";
import yauzl, { type Entry, type Options, type ZipFile } from "yauzl";

/** @throws Error when the archive is damaged or has no such entry */
export async function tarEntry(archive: Buffer, name: string): Promise<Buffer> {
  // tools/ resolves dockerode's tar-stream 2, which has no async iterator. The events are the same in version 3.
  const extract = tar.extract();
  const entries = on(extract, "entry", { close: ["finish"] }) as AsyncIterable<[Headers, Readable, () => void]>;
  extract.end(archive);
  for await (const [header, stream, next] of entries) {
    const content = await buffer(stream);
    if (content.length !== header.size) throw new Error(`the tar archive is truncated in ${header.name}`);
    if (header.name === name) return content;
    next();
  }
  throw new Error(`the tar archive has no ${name}`);
}

/** @throws Error when the archive is damaged or has no such entry */
export async function zipEntry(archive: Buffer, name: string): Promise<Buffer> {
  const zip = await promisify<Buffer, Options, ZipFile>(yauzl.fromBuffer)(archive, {});
  for await (const [entry] of on(zip, "entry", { close: ["end"] }) as AsyncIterable<[Entry]>) {
    if (entry.fileName === name) return buffer(await promisify<Entry, Readable>(zip.openReadStream.bind(zip))(entry));
  }
  throw new Error(`the zip archive has no ${name}`);
}

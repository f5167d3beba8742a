// Reads one file from an archive in memory.
import { on } from "node:events";
import type { Readable } from "node:stream";
import { buffer } from "node:stream/consumers";
import { promisify } from "node:util";
import tar from "tar-stream";
import yauzl, { type Entry, type Options, type ZipFile } from "yauzl";

/** @throws Error when the archive is damaged or has no such entry */
export async function tarEntry(archive: Buffer, name: string): Promise<Buffer> {
  const extract = tar.extract();
  extract.end(archive);
  for await (const entry of extract) {
    const { header } = entry;
    const content = await buffer(entry);
    if (content.length !== header.size) throw new Error(`the tar archive is truncated in ${header.name}`);
    if (header.name === name) return content;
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

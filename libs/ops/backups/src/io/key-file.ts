// Reads the files of `--key-file`. One may be a pipe from a password manager, which yields its content only once, so the
// content stays in this process's memory and is never written to a disk.
import { concatBytes, decodeText } from "@triarch/base";
import { perPlatform, type Platform, type WithPlatform } from "@triarch/platform";
import { BackupError } from "./errors.ts";

const keyBytesMax = 1024 * 1024;
/** By path. It is bounded by the pipes that the process was given. */
const pipedTexts = perPlatform(() => new Map<string, Promise<string>>());

export async function readKeyText(platform: Platform, file: string): Promise<string> {
  const piped = pipedTexts(platform);
  if (!piped.has(file) && (await isStream(platform, file))) {
    // Another caller may have started to read during `stat`.
    if (!piped.has(file)) piped.set(file, readPipe(platform, file));
  }
  if (!piped.has(file) && (await platform.files.stat(file)).size > keyBytesMax)
    throw new BackupError(`${file} is larger than 1 MiB, so it is not a key`);
  return piped.get(file) ?? decodeText(await platform.files.readFile(file));
}

/** Whether another process, such as a server, could not read the same key from this path later. */
export async function isTransientKeyFile(file: string, { platform }: WithPlatform): Promise<boolean> {
  return /^\/(dev\/stdin$|dev\/fd\/|proc\/)/.test(file) || isStream(platform, file);
}

async function isStream(platform: Platform, file: string): Promise<boolean> {
  const found = await platform.files.stat(file).catch(() => undefined);
  return found !== undefined && !found.isFile() && !found.isDirectory();
}

async function readPipe(platform: Platform, file: string): Promise<string> {
  // Standard input may be a socket, which cannot be opened by name.
  const stream = file === "/dev/stdin" ? platform.process.stdin : platform.files.createReadStream(file);
  const chunks: Uint8Array[] = [];
  let sizeBytes = 0;
  for await (const chunk of stream as AsyncIterable<Uint8Array>) {
    sizeBytes += chunk.length;
    if (sizeBytes > keyBytesMax) throw new BackupError(`${file} yields more than 1 MiB, so it is not a key`);
    chunks.push(chunk);
  }
  if (sizeBytes === 0) throw new BackupError(`${file} yields nothing; check the command that writes the key to it`);
  return decodeText(concatBytes(chunks));
}

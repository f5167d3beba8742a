// Reads a file that a person has named. A wrong path may lead to a disk image or a device, so the size is checked first.
import { buffer } from "node:stream/consumers";
import type { WithPlatform } from "@triarch/platform";
import { ConfigFileError } from "./errors.ts";

/** For a file without a limit of its own. */
const userFileBytesMax = 4 * 1024 * 1024;

/** @throws ConfigFileError "unreadable" | "tooLarge" */
export async function readUserFile(
  file: string,
  { platform: { files }, bytesMax = userFileBytesMax }: WithPlatform & { readonly bytesMax?: number | undefined },
): Promise<Buffer> {
  const unreadable = (cause: NodeJS.ErrnoException): never => {
    const problems = [`cannot be read (${cause.code}); check the path and its permissions`];
    throw new ConfigFileError(file, { code: "unreadable", problems }, { cause });
  };
  const stats = await files.stat(file).catch(unreadable);
  requireSize(file, stats.isFile() ? stats.size : 0, bytesMax);
  // A pipe has no size. One byte more than the limit shows that it is too large.
  const reading = stats.isFile() ? files.readFile(file) : buffer(files.createReadStream(file, { end: bytesMax }));
  const content = await reading.catch(unreadable);
  requireSize(file, content.length, bytesMax);
  return content;
}

/** @throws ConfigFileError "tooLarge" */
export function requireSize(file: string, sizeBytes: number, bytesMax = userFileBytesMax): void {
  if (sizeBytes <= bytesMax) return;
  const limit = bytesMax < 2 ** 20 ? `${bytesMax / 2 ** 10} KiB` : `${bytesMax / 2 ** 20} MiB`;
  const problems = [`is larger than ${limit}; check that it is the right file, or shorten it`];
  throw new ConfigFileError(file, { code: "tooLarge", problems });
}

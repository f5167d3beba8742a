// Atomic, durable and owner-only files.
import { dirname, resolve } from "node:path";
import type { Platform, WithPlatform } from "@triarch/platform";
import { readPolledFile } from "./polled-files.ts";

/** Replaces a file atomically and fsyncs it and its directory. Missing directories are created with mode 0700. */
export async function writePrivateFile(
  file: string,
  content: string | Uint8Array,
  { platform, mode = 0o600 }: WithPlatform & { readonly mode?: number | undefined },
): Promise<void> {
  await createDirectory(platform, dirname(file));
  const temporary = `${file}.${platform.random.uuid()}.tmp`;
  try {
    await platform.files.writeFile(temporary, content, { mode, flag: "wx", flush: true });
    await platform.files.rename(temporary, file);
  } catch (error) {
    await platform.files.rm(temporary, { force: true });
    throw error;
  }
  await syncDirectory(platform, dirname(file));
}

/** Creates a directory durably and sets its mode to 0700, also if it already exists. */
export async function ensurePrivateDirectory(directory: string, { platform }: WithPlatform): Promise<void> {
  await createDirectory(platform, directory);
  await platform.files.chmod(directory, 0o700);
}

/** Reads a UTF-8 file. @returns undefined if it does not exist */
export async function readOptionalFile(file: string, { platform }: WithPlatform): Promise<string | undefined> {
  try {
    return await readPolledFile(platform, file);
  } catch (error) {
    if (error instanceof Error && "code" in error && error.code === "ENOENT") return undefined;
    throw error;
  }
}

async function createDirectory(platform: Platform, directory: string): Promise<void> {
  const firstCreated = await platform.files.mkdir(resolve(directory), { recursive: true, mode: 0o700 });
  if (firstCreated === undefined) return;
  for (let created = resolve(directory); created.length >= firstCreated.length; created = dirname(created)) {
    await syncDirectory(platform, dirname(created));
  }
}

async function syncDirectory(platform: Platform, directory: string): Promise<void> {
  const handle = await platform.files.open(directory, "r");
  try {
    await handle.sync();
  } finally {
    await handle.close();
  }
}

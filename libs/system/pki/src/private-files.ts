// Atomic, durable and owner-only files.
import { randomUUID } from "node:crypto";
import { chmod, mkdir, open, readFile, rename, rm, writeFile } from "node:fs/promises";
import { dirname, resolve } from "node:path";

/** Replaces a file atomically and fsyncs it and its directory. Missing directories are created with mode 0700. */
export async function writePrivateFile(file: string, content: string | Uint8Array, mode = 0o600): Promise<void> {
  await createDirectory(dirname(file));
  const temporary = `${file}.${randomUUID()}.tmp`;
  try {
    await writeFile(temporary, content, { mode, flag: "wx", flush: true });
    await rename(temporary, file);
  } catch (error) {
    await rm(temporary, { force: true });
    throw error;
  }
  await syncDirectory(dirname(file));
}

/** Creates a directory durably and sets its mode to 0700, also if it already exists. */
export async function ensurePrivateDirectory(directory: string): Promise<void> {
  await createDirectory(directory);
  await chmod(directory, 0o700);
}

/** Reads a UTF-8 file. @returns undefined if it does not exist */
export async function readOptionalFile(file: string): Promise<string | undefined> {
  try {
    return await readFile(file, "utf8");
  } catch (error) {
    if (error instanceof Error && "code" in error && error.code === "ENOENT") return undefined;
    throw error;
  }
}

async function createDirectory(directory: string): Promise<void> {
  const firstCreated = await mkdir(resolve(directory), { recursive: true, mode: 0o700 });
  if (firstCreated === undefined) return;
  for (let created = resolve(directory); created.length >= firstCreated.length; created = dirname(created)) {
    await syncDirectory(dirname(created));
  }
}

async function syncDirectory(directory: string): Promise<void> {
  const handle = await open(directory, "r");
  try {
    await handle.sync();
  } finally {
    await handle.close();
  }
}

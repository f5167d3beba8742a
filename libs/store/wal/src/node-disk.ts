import { constants } from "node:fs";
import { dirname, join } from "node:path";
import type { Platform, WithPlatform } from "@triarch/platform";
import type { WalDisk, WalFile } from "./disk.ts";

/** Writes up to this size go to the page cache synchronously, because a hop to the thread pool would cost more. */
const inlineWriteBytesMax = 128 * 1024;

const openFlags = {
  create: constants.O_RDWR | constants.O_CREAT | constants.O_EXCL,
  update: constants.O_RDWR,
  read: constants.O_RDONLY,
} as const;

/** The real file system. `fdatasync` runs on libuv's thread pool, so it does not block the event loop. */
export function nodeWalDisk(directory: string, { platform }: WithPlatform): WalDisk {
  return {
    directory,
    makeDirectory: async () => {
      await platform.files.mkdir(directory, { recursive: true });
      await syncDirectoryAt(platform, dirname(directory));
    },
    list: async () => {
      try {
        return await platform.files.readdir(directory);
      } catch (error) {
        if ((error as NodeJS.ErrnoException).code === "ENOENT") return [];
        throw error;
      }
    },
    open: async (name, mode) => {
      return nodeWalFile(platform, await platform.descriptors.open(join(directory, name), openFlags[mode], 0o600));
    },
    rename: (from, to) => platform.files.rename(join(directory, from), join(directory, to)),
    remove: (name) => platform.files.unlink(join(directory, name)),
    syncDirectory: () => syncDirectoryAt(platform, directory),
  };
}

function nodeWalFile(platform: Platform, fd: number): WalFile {
  return {
    sizeBytes: () => platform.descriptors.sizeBytes(fd),
    read: async () => {
      const content = new Uint8Array(await platform.descriptors.sizeBytes(fd));
      let filled = 0;
      while (filled < content.length) {
        const bytesRead = await platform.descriptors.read(fd, content.subarray(filled), filled);
        if (bytesRead === 0) break;
        filled += bytesRead;
      }
      return content.subarray(0, filled);
    },
    write: async (bytes, position) => {
      let written = 0;
      while (written < bytes.length) {
        const rest = bytes.length - written;
        written +=
          bytes.length <= inlineWriteBytesMax
            ? platform.files.writeSync(fd, bytes, written, rest, position + written)
            : await platform.descriptors.write(fd, bytes.subarray(written), position + written);
      }
    },
    truncate: (sizeBytes) => platform.descriptors.truncate(fd, sizeBytes),
    fdatasync: () => platform.descriptors.datasync(fd),
    close: () => platform.descriptors.close(fd),
  };
}

async function syncDirectoryAt(platform: Platform, path: string): Promise<void> {
  const handle = await platform.files.open(path, "r");
  try {
    await handle.sync();
  } finally {
    await handle.close();
  }
}

import type { Descriptors, Platform } from "@triarch/platform";
import { flagsOf } from "./arguments.ts";
import { taskDatabases } from "./database/level.ts";
import { taskFiles } from "./files.ts";
import type { TaskDisk } from "./task-disk.ts";

export function diskPorts(disk: TaskDisk): Pick<Platform, "files" | "descriptors" | "databases"> {
  return { files: taskFiles(disk), descriptors: taskDescriptors(disk), databases: taskDatabases(disk) };
}

function taskDescriptors(disk: TaskDisk): Descriptors {
  const table = disk.descriptors;
  return {
    open: (path, flags, mode) => disk.later([path], () => disk.open(path, flagsOf(flags), mode)),
    sizeBytes: (fd) => disk.later([fd], () => table.get(fd, "fstat").inode.sizeBytes),
    read: (fd, into, position) => disk.later([fd], () => table.get(fd, "read").read(into, position)),
    write: (fd, bytes, position) => disk.later([fd], () => table.write(fd, bytes, position)),
    truncate: (fd, sizeBytes) => disk.later([fd], () => table.get(fd, "ftruncate").truncate(sizeBytes)),
    // As on a file system without `fallocate`.
    allocate: () => false,
    datasync: (fd) => disk.later([fd], () => table.get(fd, "fdatasync").sync(), "sync"),
    close: (fd) => disk.later([fd], () => table.close(fd)),
  };
}

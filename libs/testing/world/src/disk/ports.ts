import type { Descriptors, Platform } from "@triarch/platform";
import type { Task } from "../time/task.ts";
import { flagsOf } from "./arguments.ts";
import { taskDatabases } from "./database/level.ts";
import type { DescriptorTable } from "./descriptor-table.ts";
import type { FileSystem } from "./file-system.ts";
import { taskFiles } from "./files.ts";
import { SystemCalls } from "./system-calls.ts";
import { TaskDisk } from "./task-disk.ts";

export function diskPorts(
  fileSystem: FileSystem,
  task: Task,
  descriptors: DescriptorTable,
  cwd: string,
): Pick<Platform, "files" | "descriptors" | "databases"> {
  const disk = new TaskDisk(new SystemCalls(fileSystem.rootVolume.root, cwd), task, descriptors);
  return { files: taskFiles(disk), descriptors: taskDescriptors(disk), databases: taskDatabases(disk) };
}

function taskDescriptors(disk: TaskDisk): Descriptors {
  const table = disk.descriptors;
  return {
    open: (path, flags, mode) => disk.later(() => disk.open(path, flagsOf(flags), mode)),
    sizeBytes: (fd) => disk.later(() => table.get(fd, "fstat").inode.sizeBytes),
    read: (fd, into, position) => disk.later(() => table.get(fd, "read").read(into, position)),
    write: (fd, bytes, position) => disk.later(() => table.write(fd, bytes, position)),
    truncate: (fd, sizeBytes) => disk.later(() => table.get(fd, "ftruncate").truncate(sizeBytes)),
    datasync: (fd) => disk.later(() => table.get(fd, "fdatasync").sync(), "sync"),
    close: (fd) => disk.later(() => table.close(fd)),
  };
}

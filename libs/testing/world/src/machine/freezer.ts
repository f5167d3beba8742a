// The freezer of cgroup v2, for a cgroup with one process.
import { join } from "node:path";
import type { SimulatedProcess } from "./process.ts";

/** @param folder on a tmpfs. It has `cgroup.freeze` and `cgroup.events` until the process exits. */
export function addFreezer(process: SimulatedProcess, folder: string): void {
  const { computer, mainTask } = process;
  const { fileSystem } = computer;
  const [control, events] = [join(folder, "cgroup.freeze"), join(folder, "cgroup.events")];
  let thaw: (() => void) | undefined;
  fileSystem.writeText(control, "0\n");
  fileSystem.generate(events, () => `populated 1\nfrozen ${Number(thaw !== undefined)}\n`);
  fileSystem.onWrite(control, () => {
    const value = mainTask.hasEnded ? "" : fileSystem.readText(control).trim();
    if (value === "1") thaw ??= mainTask.block();
    if (value !== "0") return;
    thaw?.();
    thaw = undefined;
  });
  mainTask.onEnd(() => {
    fileSystem.generate(events, undefined);
    fileSystem.remove(folder);
  });
}

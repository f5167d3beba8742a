// Programs load code on demand, and a package manager deletes the old files while they run. So a supervisor runs from a
// copy of the bundle, and keeps its version until it is restarted.
import { constants } from "node:fs";
import { createRequire } from "node:module";
import { dirname, join } from "node:path";
import { pathToFileURL } from "node:url";
import { bootIdOf } from "@triarch/machine";
import type { Platform, WithPlatform } from "@triarch/platform";
import type { SupervisorPaths } from "./process-spec.ts";
import { installationFolder, startProgramsFrom } from "./programs.ts";

/** The bundle's loader, `tools/build/runtime/loader.ts`, adds this. */
interface BundledMeta extends ImportMeta {
  readonly loadChunksFrom?: (folder: string) => void;
}

/** To be called once, before any process is started. A checkout needs no copy: its builds keep the earlier files. */
export async function keepPrograms(paths: SupervisorPaths, { platform }: WithPlatform): Promise<void> {
  if (platform.files.existsSync(join(installationFolder, "tools/build"))) return;
  const [bundle, copy] = [join(installationFolder, "dist"), join(paths.run, "programs")];
  // systemd may restart the lasting process from the copy at any time, so a current one stays in place.
  const [stampFile, stamp] = [join(copy, "stamp"), stampOf(platform, bundle)];
  if (stamp !== (await platform.files.readFile(stampFile, "utf8").catch(() => ""))) {
    await platform.files.rm(stampFile, { force: true });
    await copyBundle(platform, { bundle, copy });
    await platform.files.writeFile(stampFile, stamp ?? "");
  }
  // The packages' scripts recognise a supervisor that needs no restart by this descriptor, which closes at its exit.
  platform.files.openSync(copy, "r");
  (import.meta as BundledMeta).loadChunksFrom?.(copy);
  startProgramsFrom(pathToFileURL(`${copy}/`));
}

/** It changes with each installation, and with each boot, because the copy is not synced. */
function stampOf(platform: Platform, bundle: string): string | undefined {
  try {
    const { ino, ctimeMs } = platform.files.statSync(join(bundle, "cli.js"));
    const folderChangedMs = platform.files.statSync(bundle).ctimeMs;
    return JSON.stringify([platform.version, bundle, ino, ctimeMs, folderChangedMs, bootIdOf(platform)]);
  } catch {
    return undefined; // Only Linux has a boot id.
  }
}

async function copyBundle({ files }: Platform, { bundle, copy }: Record<"bundle" | "copy", string>): Promise<void> {
  await files.rm(copy, { recursive: true, force: true });
  await files.mkdir(join(copy, "node_modules"), { recursive: true, mode: 0o700 });
  // Compiled code is found by the content of its source, so that of another version is only a miss.
  const keep = (name: string): Promise<void> =>
    name === "compiled"
      ? files.symlink(join(bundle, name), join(copy, name))
      : files.copyFile(join(bundle, name), join(copy, name), constants.COPYFILE_FICLONE);
  await Promise.all((await files.readdir(bundle)).map(keep));
  await files.writeFile(join(copy, "package.json"), JSON.stringify({ type: "module" }));
  // The one dependency that is not bundled. A server loads it when it starts.
  await files.symlink(dirname(createRequire(import.meta.url).resolve("level")), join(copy, "node_modules/level"));
}

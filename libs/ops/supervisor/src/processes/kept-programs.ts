// Programs load code on demand, and a package manager deletes the old files while they run. So a supervisor runs from a
// copy of the bundle, and keeps its version until it is restarted.
import { constants, existsSync, openSync, readFileSync } from "node:fs";
import { cp, mkdir, rm, symlink, writeFile } from "node:fs/promises";
import { createRequire, registerHooks } from "node:module";
import { dirname, join } from "node:path";
import { pathToFileURL } from "node:url";
import type { SupervisorPaths } from "./process-spec.ts";
import { installationFolder, startProgramsFrom } from "./programs.ts";

/** To be called once, before any process is started. A checkout needs no copy: its builds keep the earlier files. */
export async function keepPrograms(paths: SupervisorPaths): Promise<void> {
  if (existsSync(join(installationFolder, "tools/build"))) return;
  const [bundle, copy] = [join(installationFolder, "dist"), join(paths.run, "programs")];
  await rm(copy, { recursive: true, force: true });
  await mkdir(join(copy, "node_modules"), { recursive: true, mode: 0o700 });
  await cp(bundle, copy, { recursive: true, mode: constants.COPYFILE_FICLONE });
  await writeFile(join(copy, "package.json"), JSON.stringify({ type: "module" }));
  // The one dependency that is not bundled. A master loads it when it starts.
  await symlink(dirname(createRequire(import.meta.url).resolve("level")), join(copy, "node_modules/level"));
  // The packages' scripts recognise a supervisor that needs no restart by this descriptor, which closes at its exit.
  openSync(copy, "r");
  const copyUrl = pathToFileURL(`${copy}/`);
  loadFromCopy(pathToFileURL(`${bundle}/`), copyUrl);
  startProgramsFrom(copyUrl);
}

/** The modules keep their URLs, so that those that are loaded already are not loaded again. */
function loadFromCopy({ href: bundleUrl }: URL, copyUrl: URL): void {
  const found = { format: "module", shortCircuit: true } as const;
  registerHooks({
    resolve: (specifier, context, next) =>
      specifier.startsWith("./") && context.parentURL?.startsWith(bundleUrl) === true
        ? { ...found, url: new URL(specifier, bundleUrl).href }
        : next(specifier, context),
    load: (url, context, next) =>
      url.startsWith(bundleUrl)
        ? { ...found, source: readFileSync(new URL(url.slice(bundleUrl.length), copyUrl), "utf8") }
        : next(url, context),
  });
}

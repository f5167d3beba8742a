/**
 * A copy of the sources in which mutants are planted. Third-party packages are shared, and workspace packages are
 * copied.
 */
import { existsSync } from "node:fs";
import { cp, mkdir, mkdtemp, readdir, readFile, rm, symlink, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import type { Mutant } from "./mutant.ts";
import { workspacePackages } from "../../tools/lint/packages.js";

const copied = ["package.json", "libs", "test", "tools"];
const leftOut = new Set(["node_modules", ".test-results", ".tap", ".cache"]);

/** The search string does not occur exactly once, so the mutant must be updated. */
export class StaleMutant extends Error {
  override readonly name = "StaleMutant";
}

export class Workspace {
  readonly folder: string;

  private constructor(folder: string) {
    this.folder = folder;
  }

  /** @param top the repository root. @param more further paths to copy */
  static async copyOf(top: string, more: readonly string[] = []): Promise<Workspace> {
    const folder = await mkdtemp(join(tmpdir(), "triarch-mutants-"));
    const filter = (path: string): boolean => !leftOut.has(basename(path));
    for (const path of [...copied, ...more]) await cp(join(top, path), join(folder, path), { recursive: true, filter });
    await linkModules(top, folder);
    return new Workspace(folder);
  }

  /**
   * Runs `work` with the mutant planted, then restores the sources.
   * @throws StaleMutant before anything is changed
   */
  async with<T>(mutant: Pick<Mutant, "name" | "edits">, work: () => Promise<T>): Promise<T> {
    const clean = new Map<string, string>();
    const planted = new Map<string, string>();
    for (const { file, search, replacement } of mutant.edits) {
      const text = planted.get(file) ?? (await readFile(join(this.folder, file), "utf8"));
      if (!clean.has(file)) clean.set(file, text);
      const count = text.split(search).length - 1;
      if (count !== 1) throw new StaleMutant(`${mutant.name}: the text is ${count} times in ${file}: ${search}`);
      planted.set(
        file,
        text.replace(search, () => replacement),
      );
    }
    try {
      for (const [file, text] of planted) await writeFile(join(this.folder, file), text);
      return await work();
    } finally {
      for (const [file, text] of clean) await writeFile(join(this.folder, file), text);
    }
  }

  async remove(): Promise<void> {
    await rm(this.folder, { recursive: true, force: true });
  }
}

/** The links to workspace packages point into the original tree, so the copy needs its own. */
async function linkModules(top: string, folder: string): Promise<void> {
  const modules = join(folder, "node_modules");
  const scope = join(modules, "@triarch");
  await mkdir(scope, { recursive: true });
  for (const name of await readdir(join(top, "node_modules"))) {
    if (["@triarch", "triarch", ".cache"].includes(name)) continue;
    await symlink(join(top, "node_modules", name), join(modules, name));
  }
  for (const { folder: own, manifest } of workspacePackages(folder)) {
    await symlink(join(folder, own), join(modules, manifest.name));
    // Versions that only one package uses.
    const nested = join(own, "node_modules");
    if (existsSync(join(top, nested))) await symlink(join(top, nested), join(folder, nested));
  }
}

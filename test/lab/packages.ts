// The .deb of each version that a lab's machines install.
import { existsSync, globSync } from "node:fs";
import { mkdir, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { runCommand } from "@triarch/machine";
import { version as builtVersion } from "@triarch/operation";
import type { Version } from "@triarch/scenario";
import { ensureBuilt } from "../../tools/build/freshness.js";
import { formats } from "../../tools/package/formats.ts";
import { precompileOnce } from "../../tools/package/precompile.ts";
import { stage, top } from "../../tools/package/stage.ts";
import { laterVersion } from "../hosts/installation.ts";
import { installRelease } from "../hosts/release-checkout.ts";

/** 0.4.0. */
const releaseCommit = "f4222c50";
const releaseFolder = join(process.env["TRIARCH_RELEASES"] ?? join(top, ".cache/releases"), releaseCommit);
const releaseOutput = join(releaseFolder, "release/deb");
const architecture = process.arch === "arm64" ? "arm64" : "x64";

/** Packs the release with its own tools, once. That needs the network. @returns its .deb */
export async function buildRelease(): Promise<string> {
  await installRelease(releaseCommit, releaseFolder);
  if (!existsSync(join(releaseOutput, "SHA256SUMS"))) {
    const args = ["tools/package/main.ts", "--format=deb", `--arch=${architecture}`, `--out=${releaseOutput}`];
    await runCommand(process.execPath, args, { cwd: releaseFolder, timeoutMs: 600_000 });
  }
  const [deb = ""] = globSync(join(releaseOutput, "*.deb"));
  return deb;
}

export class Packages {
  readonly #folder: string;
  readonly #debs = new Map<Version, Promise<string>>();

  constructor(folder: string) {
    this.#folder = folder;
  }

  debOf(version: Version): Promise<string> {
    const deb = this.#debs.get(version) ?? (version === "released" ? buildRelease() : this.#pack(version));
    this.#debs.set(version, deb);
    return deb;
  }

  async #pack(name: "current" | "next"): Promise<string> {
    const version = name === "current" ? builtVersion : laterVersion();
    const outDir = join(this.#folder, name);
    const [prefix, work] = [join(outDir, "prefix"), join(outDir, "work")];
    await mkdir(work, { recursive: true });
    ensureBuilt();
    stage(prefix, architecture);
    await precompileOnce(prefix);
    for (const file of name === "next" ? globSync(join(prefix, "lib/triarch/{dist/*.js,package.json}")) : [])
      await writeFile(file, (await readFile(file, "utf8")).replaceAll(`"${builtVersion}"`, `"${version}"`));
    return join(outDir, formats.deb.pack({ prefix, work, outDir, version, architecture, isCompressed: false }));
  }
}

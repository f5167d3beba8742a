// The .deb of each version that a lab's machines install.
import { existsSync, globSync } from "node:fs";
import { mkdir, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { serialQueue } from "@triarch/base";
import { runCommand } from "@triarch/machine";
import { systemPlatform as platform } from "@triarch/platform";
import { version as builtVersion } from "@triarch/reporting";
import type { Version } from "@triarch/scenario";
import { ensureBuilt } from "../../tools/build/freshness.js";
import { formats } from "../../tools/package/formats.ts";
import { precompileOnce } from "../../tools/package/precompile.ts";
import { stage, top } from "../../tools/package/stage.ts";
import { laterVersion } from "../hosts/installation.ts";
import { installRelease } from "../hosts/release-checkout.ts";

/** "released" is 0.6.0. */
const releaseCommits = { "0.4.0": "f4222c50", "0.5.0": "3e184e00", released: "9b36b081" } as const;
const releasesFolder = process.env["TRIARCH_RELEASES"] ?? join(top, ".cache/releases");
const architecture = process.arch === "arm64" ? "arm64" : "x64";
/** The labs of one process would use the same ports and folders for it. */
const inTurn = serialQueue();

type Release = keyof typeof releaseCommits;
export type PackageVersion = Version | Release;

/** Packs a release with its own tools, once. That needs the network. @returns its .deb */
export async function buildRelease(release: Release = "released"): Promise<string> {
  const folder = join(releasesFolder, releaseCommits[release]);
  const output = join(folder, "release/deb");
  await installRelease(releaseCommits[release], folder);
  if (!existsSync(join(output, "SHA256SUMS"))) {
    const args = ["tools/package/main.ts", "--format=deb", `--arch=${architecture}`, `--out=${output}`];
    await runCommand(process.execPath, args, { cwd: folder, timeoutMs: 600_000, platform });
  }
  const [deb = ""] = globSync(join(output, "*.deb"));
  return deb;
}

export class Packages {
  readonly #folder: string;
  readonly #debs = new Map<PackageVersion, Promise<string>>();

  constructor(folder: string) {
    this.#folder = folder;
  }

  debOf(version: PackageVersion): Promise<string> {
    const isOfCheckout = version === "current" || version === "next";
    const deb = this.#debs.get(version) ?? inTurn(() => (isOfCheckout ? this.#pack(version) : buildRelease(version)));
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

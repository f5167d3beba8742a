// The unpacked packages that machines install.
import { existsSync, globSync } from "node:fs";
import { mkdir, readFile, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { runCommand } from "@triarch/machine";
import { version as builtVersion } from "@triarch/operation";
import type { Version } from "@triarch/scenario";
import { stage, top } from "../../tools/package/stage.ts";
import { laterVersion } from "../hosts/installation.ts";
import { installRelease } from "../hosts/release-checkout.ts";

/** 0.4.0. */
const releaseCommit = "f4222c50";
const releaseFolder = join(process.env["TRIARCH_RELEASES"] ?? join(top, ".cache/releases"), releaseCommit);
const architecture = process.arch === "arm64" ? "arm64" : "x64";

/** Packs the release with its own tools, once. It needs the network. */
export async function buildRelease(): Promise<void> {
  await installRelease(releaseCommit, releaseFolder);
  if (existsSync(join(releaseFolder, "release/SHA256SUMS"))) return;
  const args = ["tools/package/main.ts", "--format=tar", `--arch=${architecture}`];
  await runCommand(process.execPath, args, { cwd: releaseFolder, timeoutMs: 600_000 });
}

export class Packages {
  readonly #folder: string;
  readonly #prefixes = new Map<Version, Promise<string>>();

  constructor(folder: string) {
    this.#folder = folder;
  }

  prefixOf(version: Version): Promise<string> {
    const prefix = this.#prefixes.get(version) ?? this.#unpack(version);
    this.#prefixes.set(version, prefix);
    return prefix;
  }

  async #unpack(version: Version): Promise<string> {
    const prefix = join(this.#folder, version);
    if (version === "current") {
      stage(prefix, architecture);
    } else if (version === "released") {
      const [tarball = ""] = globSync(join(releaseFolder, "release/*.tar.*"));
      await mkdir(prefix, { recursive: true });
      await runCommand("tar", ["-xf", tarball, "--strip-components=1", "-C", prefix]);
    } else {
      await runCommand("cp", ["-al", await this.prefixOf("current"), prefix]);
      for (const file of globSync(join(prefix, "lib/triarch/{dist/*.js,package.json}"))) {
        const text = await readFile(file, "utf8");
        await rm(file); // It is a hard link.
        await writeFile(file, text.replaceAll(`"${builtVersion}"`, `"${laterVersion()}"`));
      }
    }
    return prefix;
  }
}

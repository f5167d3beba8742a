// Puts one pinned program or file into the cache. `.NAME.pin` records its source.
import { existsSync } from "node:fs";
import { copyFile, mkdir, mkdtemp, readFile, rename, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { runCommand } from "@triarch/machine";
import { systemPlatform as platform } from "@triarch/platform";
import { condaPrograms } from "@triarch/test-support";
import { buildModule, copyFromModule, downloadModule } from "./go-module.ts";
import type { Source } from "./pins.ts";

const timeoutMs = 600_000;

/** What the cache has stays there until its replacement is whole. */
export async function install(folder: string, name: string, source: Source): Promise<"cached" | "installed"> {
  const target = join(folder, name);
  const pinFile = join(folder, `.${name}.pin`);
  const pin = JSON.stringify(source);
  if (existsSync(target) && existsSync(pinFile) && (await readFile(pinFile, "utf8")) === pin) return "cached";
  await mkdir(folder, { recursive: true });
  const scratch = await mkdtemp(join(folder, ".unfinished-"));
  try {
    const output = join(scratch, name);
    await produce(source, scratch, output);
    for (const old of [pinFile, target]) await rm(old, { recursive: true, force: true });
    await rename(output, target);
    await writeFile(pinFile, pin);
    return "installed";
  } finally {
    await rm(scratch, { recursive: true, force: true });
  }
}

async function produce(source: Source, scratch: string, output: string): Promise<void> {
  switch (source.kind) {
    case "go":
      return buildModule(source, scratch, output);
    case "module-file":
      return copyFromModule(join(await downloadModule(source.module, scratch), source.path), output);
    case "image":
      return copyFromImage(source.image, source.path, output);
    case "conda":
      return copyFile(await condaProgram(source.conda, source.program), output);
    case "output":
      return writeFile(
        output,
        await runCommand(await condaProgram(source.conda, source.program), source.args, { platform }),
      );
    case "download": {
      const response = await fetch(source.url, { signal: AbortSignal.timeout(timeoutMs) });
      const content = await response.bytes();
      if (!response.ok) throw new Error(`${source.url} responded with ${response.status}`);
      return writeFile(output, content);
    }
    case "checkout":
      await runCommand("git", ["clone", "--quiet", "--depth=1", "--branch", source.tag, source.url, output], {
        timeoutMs,
        platform,
      });
  }
}

async function condaProgram(spec: string, name: string): Promise<string> {
  const programs = await condaPrograms(spec);
  if (programs === undefined) throw new Error("micromamba is not on PATH: install it");
  return join(programs, name);
}

async function copyFromImage(image: string, path: string, output: string): Promise<void> {
  const container = (await runCommand("docker", ["create", "--quiet", image, path], { timeoutMs, platform })).trim();
  try {
    await runCommand("docker", ["cp", "--follow-link", `${container}:${path}`, output], { timeoutMs, platform });
  } finally {
    await runCommand("docker", ["rm", container], { platform });
  }
}

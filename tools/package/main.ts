// `npm run package`: builds the .deb, the .rpm and the tarball, which need neither Node nor npm, and SHA256SUMS.
// Usage: main.ts [--format deb,rpm,tar] [--arch x64,arm64] [--out FOLDER] [--package-version VERSION]
import { execFileSync, spawnSync } from "node:child_process";
import { hash } from "node:crypto";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { parseArgs } from "node:util";
import { formats } from "./formats.ts";
import { precompile } from "./precompile.ts";
import { readManifest, stage, top } from "./stage.ts";

function choose<Name extends string>(flag: string, given: string, known: readonly Name[]): readonly Name[] {
  const names = given.split(",");
  if (!names.every((name) => known.some((candidate) => candidate === name)))
    throw new Error(`--${flag} takes a list of ${known.join(", ")}`);
  return known.filter((name) => names.includes(name));
}

async function main(): Promise<void> {
  const { values } = parseArgs({
    options: {
      format: { type: "string", default: "deb,rpm,tar" },
      arch: { type: "string", default: "x64,arm64" },
      out: { type: "string", default: join(top, "release") },
      "package-version": { type: "string", default: readManifest(top).version },
    },
  });
  const version = values["package-version"];
  if (!/^\d[\da-z.+-]*$/.test(version)) throw new Error("--package-version takes a version such as 1.2.3-rc.1");
  const architectures = choose("arch", values.arch, ["x64", "arm64"]);
  const chosen = choose("format", values.format, ["deb", "rpm", "tar"]).map((name) => formats[name]);
  for (const { tool, debianPackage } of chosen) {
    if (spawnSync(tool, ["--version"]).status !== 0)
      throw new Error(`${tool} is missing: run \`apt-get install ${debianPackage}\`, or leave it out with --format`);
  }
  process.umask(0o022);
  execFileSync(process.execPath, [join(top, "tools/build/main.ts")], { stdio: "inherit" });
  const outDir = resolve(values.out);
  mkdirSync(outDir, { recursive: true });
  const scratch = mkdtempSync(join(outDir, ".work-"));
  const sums: string[] = [];
  try {
    for (const architecture of architectures) {
      const prefix = join(scratch, architecture);
      stage(prefix, architecture);
      if (process.platform === "linux" && architecture === process.arch)
        await precompile(prefix).catch((error: unknown) =>
          console.error(
            `warning: the ${architecture} packages have no compiled code, so first starts are slower: ${String(error)}`,
          ),
        );
      for (const { tool, pack } of chosen) {
        const work = join(scratch, `${architecture}-${tool}`);
        mkdirSync(work);
        const file = pack({ prefix, work, outDir, version, architecture });
        sums.push(`${hash("sha256", readFileSync(join(outDir, file)))}  ${file}\n`);
        console.log(join(outDir, file));
      }
    }
  } finally {
    rmSync(scratch, { recursive: true, force: true });
  }
  writeFileSync(join(outDir, "SHA256SUMS"), sums.join(""));
}

try {
  await main();
} catch (error) {
  console.error(`error: ${error instanceof Error ? error.message : String(error)}`);
  process.exitCode = 1;
}

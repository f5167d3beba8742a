import { join } from "node:path";
import { top } from "../support/cluster.ts";
import { run } from "./run.ts";

/** Runs `npm run package` into `folder`. @returns the paths of the packages */
export async function buildPackages(folder: string, ...flags: string[]): Promise<string[]> {
  const output = await run(process.execPath, [join(top, "tools/package/main.ts"), "--out", folder, ...flags]);
  return output.split("\n").filter((line) => line.startsWith(folder));
}

/** A .deb for this machine, whose package version is `version`. */
export async function buildDeb(folder: string, version: string): Promise<string> {
  const [file = ""] = await buildPackages(
    folder,
    "--format=deb",
    `--arch=${process.arch}`,
    `--package-version=${version}`,
  );
  return file;
}

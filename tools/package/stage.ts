// Lays out the files of a package below a prefix: bin, lib and share.
import { execFileSync } from "node:child_process";
import { hash } from "node:crypto";
import { cpSync, existsSync, mkdirSync, readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";

export type Architecture = "x64" | "arm64";

interface Manifest {
  readonly version: string;
  readonly dependencies?: Readonly<Record<string, string>>;
}

export const top = join(import.meta.dirname, "../..");

const completionFiles = {
  bash: "share/bash-completion/completions/triarch",
  zsh: "share/zsh/site-functions/_triarch",
  fish: "share/fish/vendor_completions.d/triarch.fish",
};

export function readManifest(folder: string): Manifest {
  return JSON.parse(readFileSync(join(folder, "package.json"), "utf8")) as Manifest;
}

/** dist/ must be built. */
export function stage(prefix: string, architecture: Architecture): void {
  const home = join(prefix, "lib/triarch");
  for (const path of ["dist", "apps/triarch/bin", "deploy"]) copy(join(top, path), join(home, path));
  for (const name of ["triarch", "units"]) copy(join(import.meta.dirname, "files", name), join(home, "bin", name));
  const { version, dependencies = {} } = readManifest(top);
  writeFileSync(join(home, "package.json"), `${JSON.stringify({ name: "triarch", version, type: "module" })}\n`);
  for (const name of Object.keys(dependencies)) copyDependency(name, home, architecture);
  const node = nodePackage(architecture);
  copy(join(node, "bin/node"), join(home, "bin/node"));
  copy(join(node, "LICENSE"), join(prefix, "share/doc/triarch/NODE-LICENSE"));
  copy(join(top, "LICENSE"), join(prefix, "share/doc/triarch/copyright"));
  mkdirSync(join(prefix, "bin"));
  symlinkSync("../lib/triarch/bin/triarch", join(prefix, "bin/triarch"));
  for (const [shell, file] of Object.entries(completionFiles)) {
    mkdirSync(dirname(join(prefix, file)), { recursive: true });
    writeFileSync(join(prefix, file), execFileSync(process.execPath, [join(top, "dist/cli.js"), "completion", shell]));
    copy(join(prefix, file), join(home, "completions", shell));
  }
  execFileSync("chmod", ["-R", "u+w,go-w,a+rX", prefix]);
}

function copy(from: string, to: string): void {
  cpSync(from, to, { recursive: true, dereference: true });
}

/** Copies a package with its dependencies, without native sources and the binaries of other platforms. */
function copyDependency(name: string, home: string, architecture: Architecture): void {
  const [source, target] = [join(top, "node_modules", name), join(home, "node_modules", name)];
  if (existsSync(target)) return;
  copy(source, target);
  const prebuilds = join(target, "prebuilds");
  if (existsSync(prebuilds)) {
    const unused = readdirSync(prebuilds).filter((platform) => platform !== `linux-${architecture}`);
    const paths = [...unused.map((platform) => `prebuilds/${platform}`), "build", "binding.gyp"];
    for (const path of paths) rmSync(join(target, path), { recursive: true, force: true });
    removeSources(join(target, "deps"));
  }
  for (const dependency of Object.keys(readManifest(source).dependencies ?? {})) {
    if (!existsSync(join(source, "node_modules", dependency))) copyDependency(dependency, home, architecture);
  }
}

/** Keeps the licences of what is compiled into the binary. */
function removeSources(folder: string): void {
  if (!existsSync(folder)) return;
  for (const entry of readdirSync(folder, { recursive: true, withFileTypes: true })) {
    if (entry.isFile() && !/^(licen[cs]e|copying)/i.test(entry.name)) rmSync(join(entry.parentPath, entry.name));
  }
  execFileSync("find", [folder, "-type", "d", "-empty", "-delete"]);
}

/** The Node of package-lock.json. npm installs only this machine's, so another one is fetched and verified. */
function nodePackage(architecture: Architecture): string {
  const name = `node-linux-${architecture}`;
  if (existsSync(join(top, "node_modules", name, "bin/node"))) return join(top, "node_modules", name);
  const lock = JSON.parse(readFileSync(join(top, "package-lock.json"), "utf8")) as {
    readonly packages: Readonly<Record<string, { readonly version: string; readonly integrity?: string }>>;
  };
  const { version = "", integrity } = lock.packages[`node_modules/${name}`] ?? {};
  const folder = join(top, ".cache/package");
  const archive = join(folder, `${name}-${version}.tgz`);
  mkdirSync(folder, { recursive: true });
  if (!existsSync(archive)) execFileSync("npm", ["pack", "--loglevel=error", `${name}@${version}`], { cwd: folder });
  if (`sha512-${hash("sha512", readFileSync(archive), "base64")}` !== integrity)
    throw new Error(`${archive} does not match package-lock.json; delete it and try again`);
  execFileSync("tar", ["-xzf", archive, "-C", folder, "package/bin/node", "package/LICENSE"]);
  return join(folder, "package");
}

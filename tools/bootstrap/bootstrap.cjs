// First step of `npm run up` and `npm test`, so it needs no package. It installs the packages of the lock file when they
// are not the installed ones, and then runs the wanted program.
"use strict";
const { spawn, spawnSync } = require("node:child_process");
const { createHash } = require("node:crypto");
const { existsSync, readFileSync, writeFileSync } = require("node:fs");
const { join, delimiter } = require("node:path");
const { copyDependencies, globalFolderOf, replaceLinkToClone } = require("./global-git-install.cjs");

const top = join(__dirname, "..", "..");
const modules = join(top, "node_modules");
const stampFile = join(modules, ".triarch-install");

const programs = {
  up: ["apps/triarch/bin/triarch.js", "up"],
  test: ["tools/test/main.ts"],
  "test-long": ["tools/test/main.ts", "--long"],
  build: ["node_modules/.bin/nx", "run", "triarch-workspace:build"],
  prepare: ["tools/build/main.ts"],
  run: [],
};

function fail(what, remedy) {
  process.stderr.write(`triarch: ${what}\n         ${remedy}\n`);
  process.exit(1);
}

function tryNpm(args) {
  // Under `npm install -g` or `npm pack --dry-run`, the environment carries settings that must not apply here.
  const here = ["--global=false", "--location=project", "--dry-run=false", `--prefix=${top}`];
  return spawnSync("npm", [...args, ...here], {
    cwd: top,
    stdio: ["ignore", "pipe", "pipe"],
    encoding: "utf8",
  });
}

function npm(args) {
  const result = tryNpm(args);
  if (result.status !== 0) {
    process.stderr.write(`${result.stdout ?? ""}${result.stderr ?? ""}\n`);
    fail(`\`npm ${args.join(" ")}\` failed${result.error ? `: ${result.error.message}` : ""}`, "see its output above");
  }
}

/** @param inPrepare npm is running the `prepare` script: packages that it has just installed must stay */
function ensureInstalled(inPrepare) {
  const hash = createHash("sha256")
    .update(readFileSync(join(top, "package-lock.json")))
    .digest("hex");
  const installed = existsSync(stampFile) ? readFileSync(stampFile, "utf8") : undefined;
  const install = inPrepare ? !existsSync(join(modules, "esbuild")) : installed !== hash;
  if (install) {
    process.stderr.write("triarch: installing packages (npm ci) ...\n");
    const startedAt = Date.now();
    const args = ["ci", "--include=dev", "--ignore-scripts", "--no-audit", "--no-fund"];
    // The lock file pins each package's hash, so cached metadata suffices unless it is older than a pinned version.
    if (tryNpm([...args, "--prefer-offline"]).status !== 0) npm(args);
    process.stderr.write(`triarch: packages installed in ${Math.round((Date.now() - startedAt) / 1000)} s\n`);
    writeFileSync(stampFile, hash);
  }
}

function main() {
  const [major, minor] = process.versions.node.split(".").map(Number);
  if (major < 26 || (major === 26 && minor < 4))
    fail(`Node ${process.versions.node} is too old`, "install Node 26.4 or later");
  const [name, ...rest] = process.argv.slice(2);
  const program = programs[name];
  if (program === undefined) {
    fail(`unknown program "${name ?? ""}"`, `one of: ${Object.keys(programs).join(", ")}`);
  }
  // `npx triarch` in a checkout runs `prepare` too. The command rebuilds by itself, and only when needed.
  if (name === "prepare" && process.env.npm_command === "exec") return;
  const globalFolder = globalFolderOf(top);
  if (globalFolder !== undefined && replaceLinkToClone(top, globalFolder)) return;
  ensureInstalled(name === "prepare");
  if (globalFolder !== undefined) copyDependencies(top, globalFolder);
  const child = spawn(process.execPath, [...program, ...rest], {
    cwd: top,
    stdio: "inherit",
    env: { ...process.env, PATH: `${join(modules, ".bin")}${delimiter}${process.env.PATH ?? ""}` },
  });
  // The terminal sends Ctrl-C to the whole group; the program decides when it is done.
  for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"])
    process.on(signal, () => signal === "SIGINT" || child.kill(signal));
  child.on("exit", (code, signal) => {
    process.exitCode = signal === null ? code : 128 + (signal === "SIGINT" ? 2 : 15);
  });
}

main();

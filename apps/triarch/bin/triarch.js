#!/usr/bin/env node
// The `triarch` command: runs dist/cli.js. In a checkout it first rebuilds a stale dist/, or runs the TypeScript sources
// if TRIARCH_FROM_SOURCE=1.
import module from "node:module";
import { hideToken } from "./hide-token.js";

// An import would evaluate the lazy exports of these modules.
const require = module.createRequire(import.meta.url);
const { existsSync } = require("node:fs");
const { homedir } = require("node:os");
const { join } = require("node:path");

const top = new URL("../../../", import.meta.url);

/** The programs that it starts get a flag for this. The command itself is started without flags. */
function hideExperimentalWarnings() {
  for (const print of process.listeners("warning")) {
    process.off("warning", print);
    process.on("warning", (warning) => warning.name === "ExperimentalWarning" || print(warning));
  }
}

async function runCommandLine() {
  const freshness = new URL("tools/build/freshness.js", top);
  const isCheckout = existsSync(freshness);
  // The version needs none of the bundle. In a checkout, this command is also used to rebuild it.
  if (!isCheckout && process.argv.length === 3 && process.argv[2] === "--version")
    return console.log(require("../../../package.json").version);
  hideExperimentalWarnings();
  // Child processes inherit the variable. A folder that cannot be written only disables the cache.
  process.env.NODE_COMPILE_CACHE ??= join(process.env.XDG_CACHE_HOME ?? join(homedir(), ".cache"), "triarch");
  module.enableCompileCache(process.env.NODE_COMPILE_CACHE);
  if (isCheckout) {
    if (process.env.TRIARCH_FROM_SOURCE === "1") return import("../src/main.ts");
    (await import(freshness)).ensureBuilt();
  }
  return import(new URL("dist/cli.js", top));
}

try {
  const [major, minor] = process.versions.node.split(".").map(Number);
  if (major < 26 || (major === 26 && minor < 4))
    throw new Error(`Node ${process.versions.node} is too old: install Node 26.4 or later`);
  hideToken();
  await runCommandLine();
} catch (error) {
  process.stderr.write(`triarch: ${error.message}\n`);
  process.exitCode = 1;
}

#!/usr/bin/env node
// The `triarch` command: switches to Node 26, then runs dist/cli.js. In a checkout it first rebuilds a stale dist/,
// or runs the TypeScript sources if TRIARCH_FROM_SOURCE=1.
import module from "node:module";
import { hideToken } from "./hide-token.js";
import { ownNode, requireStartable } from "./own-node.js";

// An import would evaluate the lazy exports of these modules.
const require = module.createRequire(import.meta.url);
const { existsSync } = require("node:fs");
const { constants, homedir } = require("node:os");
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

function restartOn(node) {
  requireStartable(node);
  const args = process.argv.slice(1);
  const pipes = namedDescriptors(args);
  // Node 22.15 and later. It does not return, and it may close any descriptor but the first three.
  if (pipes.length === 0) process.execve?.(node, [node, ...args], process.env);
  const stdio = Array.from({ length: Math.max(2, ...pipes) + 1 }, (_, fd) =>
    fd < 3 || pipes.includes(fd) ? fd : "ignore",
  );
  const child = require("node:child_process").spawn(node, args, { stdio });
  for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"]) process.on(signal, () => child.kill(signal));
  child.on("error", fail);
  child.on("exit", (code, signal) => (process.exitCode = code ?? 128 + constants.signals[signal]));
}

/** A shell passes `<(COMMAND)` as the path of an open descriptor. */
function namedDescriptors(args) {
  return args
    .map((arg) => /(?:^|=)(\/(?:dev|proc\/self)\/fd\/(\d+))$/.exec(arg))
    .filter((match) => match !== null && existsSync(match[1]))
    .map((match) => Number(match[2]));
}

function fail(error) {
  process.stderr.write(`triarch: ${error.message}\n`);
  process.exitCode = 1;
}

try {
  hideToken();
  const node = ownNode();
  if (node === process.execPath) await runCommandLine();
  else restartOn(node);
} catch (error) {
  fail(error);
}

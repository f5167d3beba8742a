// Makes `npm install -g GIT_URL` work. npm prepares its temporary clone with a nested `npm install` that inherits `-g`.
// That replaces the package's global folder with a link to the clone, and discards the dependencies that the outer npm
// has unpacked there. `prepare` runs twice: under the nested npm it restores the folder, under the outer one the
// dependencies.
"use strict";
const { cpSync, existsSync, mkdirSync, readFileSync, realpathSync, rmSync, unlinkSync } = require("node:fs");
const { basename, join } = require("node:path");

/** The package's global folder if `top` is npm's temporary clone for a global install, otherwise undefined. */
function globalFolderOf(top) {
  const { npm_config_global: global, npm_config_location: location, npm_config_global_prefix: prefix } = process.env;
  const applies = (global === "true" || location === "global") && basename(top).startsWith("git-clone");
  return applies ? join(prefix, "lib", "node_modules", "triarch") : undefined;
}

/** @returns whether `folder` was a link to the clone */
function replaceLinkToClone(top, folder) {
  if (!existsSync(folder) || realpathSync(folder) !== realpathSync(top)) return false;
  unlinkSync(folder);
  mkdirSync(folder, { recursive: true });
  return true;
}

/** Copies the run-time dependencies that are installed in the clone. */
function copyDependencies(top, folder) {
  const names = new Set(dependenciesOf(top));
  for (const name of names) {
    const [source, target] = [top, folder].map((root) => join(root, "node_modules", name));
    if (!existsSync(source)) continue; // nested in the package that needs it
    rmSync(target, { recursive: true, force: true });
    cpSync(source, target, { recursive: true });
    for (const dependency of dependenciesOf(source)) names.add(dependency);
  }
}

function dependenciesOf(folder) {
  const { dependencies, optionalDependencies } = JSON.parse(readFileSync(join(folder, "package.json"), "utf8"));
  return Object.keys({ ...dependencies, ...optionalDependencies });
}

module.exports = { copyDependencies, globalFolderOf, replaceLinkToClone };

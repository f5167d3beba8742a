// Locates the Node 26 that is installed with triarch. Plain JavaScript for Node 18 and later.
import { createRequire } from "node:module";

/** The running Node if it is recent enough, otherwise the one from triarch's optional dependencies. */
export function ownNode() {
  if (Number.parseInt(process.versions.node) >= 26) return process.execPath;
  const name =
    process.platform === "darwin" ? `node-bin-darwin-${process.arch}` : `node-${process.platform}-${process.arch}`;
  try {
    return createRequire(import.meta.url).resolve(`${name}/bin/node`);
  } catch (cause) {
    throw new Error(`package ${name} is missing: reinstall triarch without --omit=optional, or run it on Node 26`, {
      cause,
    });
  }
}

/** The packages of the libraries that Node needs beside the C library: on Debian, and in the Red Hat family. */
const libraryPackages = {
  "libatomic.so.1": ["libatomic1", "libatomic"],
  "libstdc++.so.6": ["libstdc++6", "libstdc++"],
  "libgcc_s.so.1": ["libgcc-s1", "libgcc"],
};

/** Throws an error with the remedy if the dynamic loader cannot start that Node. */
export function requireStartable(node) {
  const { spawnSync } = createRequire(import.meta.url)("node:child_process");
  const { status, stderr, error } = spawnSync(node, ["--version"], { encoding: "utf8" });
  if (status === 0) return;
  const library = Object.keys(libraryPackages).find((name) => stderr?.includes(`${name}: cannot open`));
  if (library === undefined)
    throw new Error(`cannot start ${node}, which needs glibc 2.28 or later: ${error?.message ?? stderr.trim()}`);
  const [deb, rpm] = libraryPackages[library];
  throw new Error(`${library} is missing: run \`apt-get install ${deb}\` or \`dnf install ${rpm}\``);
}

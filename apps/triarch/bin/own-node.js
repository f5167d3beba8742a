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

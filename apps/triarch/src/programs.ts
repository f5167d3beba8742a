// How triarch's own programs are invoked: from the bundle if this code is bundled, otherwise from their sources.
import { fileURLToPath } from "node:url";

const fromSource = import.meta.url.endsWith(".ts");
const node = [process.execPath, "--disable-warning=ExperimentalWarning"] as const;

/** The command that runs this command line, without arguments. */
export function ownProgram(): readonly [string, ...string[]] {
  return [...node, fileURLToPath(import.meta.resolve(fromSource ? "./main.ts" : "./cli.js"))];
}

/** The command that runs a component such as `apiserver` or `kubelet`, without arguments. */
export function programCommand(name: string): readonly [string, ...string[]] {
  return [...node, fileURLToPath(import.meta.resolve(fromSource ? `@triarch/${name}` : `./${name}.js`))];
}

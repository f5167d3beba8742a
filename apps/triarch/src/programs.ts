// How triarch's own programs are invoked.
import { fileURLToPath } from "node:url";

const node = [process.execPath, "--enable-source-maps", "--disable-warning=ExperimentalWarning"] as const;

function program(name: string): string {
  return fileURLToPath(import.meta.resolve(`@triarch/${name}`));
}

/** The command that runs this command line, without arguments. */
export function ownProgram(): readonly [string, ...string[]] {
  return [...node, fileURLToPath(new URL("./main.ts", import.meta.url))];
}

/** The command that runs a component such as `apiserver` or `kubelet`, without arguments. */
export function programCommand(name: string): readonly [string, ...string[]] {
  return [...node, program(name)];
}

// How triarch's own programs are invoked: from the bundle if this code is bundled, otherwise from their sources.
import { fileURLToPath } from "node:url";

const fromSource = import.meta.url.endsWith(".ts");
const node = [process.execPath, "--disable-warning=ExperimentalWarning"] as const;
/**
 * The scheduler and the controller manager mostly hold caches. By default, V8 lets a heap grow to four times its live
 * size before it collects, and adds a large young generation.
 */
const smallHeap = ["--max-semi-space-size=8", "--heap-growing-percent=50"];
const heapFlags: Readonly<Record<string, readonly string[]>> = {
  scheduler: smallHeap,
  "controller-manager": smallHeap,
};

/** The command that runs this command line, without arguments. */
export function ownProgram(): readonly [string, ...string[]] {
  return [...node, fileURLToPath(import.meta.resolve(fromSource ? "triarch" : "./cli.js"))];
}

/** The command that runs a component such as `apiserver` or `kubelet`, without arguments. */
export function programCommand(name: string): readonly [string, ...string[]] {
  const script = fileURLToPath(import.meta.resolve(fromSource ? `@triarch/${name}` : `./${name}.js`));
  return [...node, ...(heapFlags[name] ?? []), script];
}

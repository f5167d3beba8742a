// How triarch's own programs are invoked: from the bundle if this code is bundled, otherwise from their sources.
import { fileURLToPath } from "node:url";

const fromSource = import.meta.url.endsWith(".ts");
const node = [process.execPath, "--disable-warning=ExperimentalWarning"] as const;
/**
 * By default, the young generation grows to 64 MiB. A small one is not worth the CPU that it costs to wake other threads
 * for its collection. Unlike most of V8's flags, these two leave cached code valid.
 */
const youngGeneration = (semiSpaceMib: number): string[] => [
  `--max-semi-space-size=${semiSpaceMib}`,
  "--no-parallel-scavenge",
];
/** The scheduler and the controller manager mostly hold caches, which V8 would let grow to four times their size. */
const smallHeap = [...youngGeneration(8), "--heap-growing-percent=50"];
const heapFlags: Readonly<Record<string, readonly string[]>> = {
  apiserver: youngGeneration(8),
  kubelet: youngGeneration(4),
  "kube-proxy": youngGeneration(4),
  scheduler: smallHeap,
  "controller-manager": smallHeap,
  "node-guard": ["--max-semi-space-size=1"],
};
/** Where the bundled programs are started from. */
let programsUrl = new URL("./", import.meta.url);

/** The top folder of the installation, or of the checkout. */
export const installationFolder = fileURLToPath(new URL(fromSource ? "../../../../../" : "../", import.meta.url));

/** Starts programs from a copy of the bundle from now on. */
export function startProgramsFrom(folderUrl: URL): void {
  programsUrl = folderUrl;
}

/** The command that runs this command line, without arguments. */
export function ownProgram(): readonly [string, ...string[]] {
  return [...node, fileURLToPath(fromSource ? import.meta.resolve("triarch") : new URL("cli.js", programsUrl))];
}

/** The command that runs a component such as `apiserver` or `kubelet`, without arguments. */
export function programCommand(name: string): readonly [string, ...string[]] {
  const script = fileURLToPath(
    fromSource ? import.meta.resolve(`@triarch/${name}`) : new URL(`${name}.js`, programsUrl),
  );
  return [...node, ...(heapFlags[name] ?? []), script];
}

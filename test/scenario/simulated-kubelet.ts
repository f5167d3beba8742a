// Loads the kubelet with the simulation's modules in place of those at its edge, so the product needs no flag for them.
import { registerHooks } from "node:module";
import { assert } from "@triarch/base";

const urlOf = (path: string): string => new URL(path, import.meta.url).href;
const kubelet = "../../apps/kubelet/src";
/** By the importing module and its specifier. */
const replacements = new Map([
  [`${urlOf(`${kubelet}/main.ts`)} ./runtime-choice.ts`, "simulated-runtime.ts"],
  [`${urlOf(`${kubelet}/kubelet.ts`)} ./assemble.ts`, "simulated-assembly.ts"],
  [`${urlOf(`${kubelet}/volumes/volume-manager.ts`)} ./pod-directories.ts`, "simulated-pod-directories.ts"],
  [`${import.meta.resolve("@triarch/volumes")} ./pool/pool.ts`, "simulated-pool.ts"],
]);
const unused = new Set(replacements.keys());

const hooks = registerHooks({
  resolve(specifier, context, next) {
    const key = `${context.parentURL} ${specifier}`;
    const replacement = replacements.get(key);
    unused.delete(key);
    return next(replacement === undefined ? specifier : urlOf(replacement), context);
  },
});
await import(urlOf(`${kubelet}/main.ts`));
await import("@triarch/volumes");
hooks.deregister();
assert(unused.size === 0, `these were loaded before, or no longer exist: ${[...unused].join(", ")}`);

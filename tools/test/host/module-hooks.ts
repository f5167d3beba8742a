// Loaded before main.ts, and by the worker threads of the tests, which inherit the flag.
import { registerHooks, type ResolveFnOutput } from "node:module";

const hostFolder = import.meta.resolve("./");
const replaced = new Map([
  ["tap", import.meta.resolve("./file-test.ts")],
  ["async-hook-domain", import.meta.resolve("./inert-domain.ts")],
]);

/** Node reads the file system for every import statement, although a folder's files get the same results. */
const resolved = new Map<string, ResolveFnOutput>();

registerHooks({
  resolve(specifier, context, nextResolve) {
    const { parentURL = "", conditions } = context;
    const url = replaced.get(specifier);
    if (url !== undefined && !parentURL.startsWith(hostFolder)) return { url, shortCircuit: true };
    const folder = parentURL.slice(0, parentURL.lastIndexOf("/"));
    const key = [folder, specifier, ...conditions].join("\n");
    const result = resolved.get(key) ?? { ...nextResolve(specifier, context), shortCircuit: true };
    resolved.set(key, result);
    return result;
  },
});

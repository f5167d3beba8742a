// Loaded before each test file of a package, to remove two costs that hundreds of short processes would repeat.
import { registerHooks, type ResolveFnOutput } from "node:module";

const domainUrl = import.meta.resolve("./file-domain.ts");

/** Node asks the file system for every import statement, although a folder's files get the same answers. */
const resolved = new Map<string, ResolveFnOutput>();

registerHooks({
  resolve(specifier, context, nextResolve) {
    if (specifier === "async-hook-domain") return { url: domainUrl, shortCircuit: true };
    const { parentURL = "", conditions } = context;
    const folder = parentURL.slice(0, parentURL.lastIndexOf("/"));
    const key = [folder, specifier, ...conditions].join("\n");
    const result = resolved.get(key) ?? { ...nextResolve(specifier, context), shortCircuit: true };
    resolved.set(key, result);
    return result;
  },
});

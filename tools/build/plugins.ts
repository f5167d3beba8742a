// esbuild plugins that keep unused code from being loaded.
import { createRequire } from "node:module";
import { dirname, join } from "node:path";
import type { Plugin } from "esbuild";

/** Modules of our libraries have no import-time effects, so a program gets only those whose exports it uses. */
export function pureLibraries(top: string): Plugin {
  const libs = join(top, "libs");
  const require = createRequire(join(top, "package.json"));
  return {
    name: "pure-libraries",
    setup(build) {
      build.onResolve({ filter: /^@triarch\/|^\..*\.ts$/ }, ({ path, resolveDir }) => {
        const file = path.startsWith(".") ? join(resolveDir, path) : require.resolve(path);
        return { path: file, sideEffects: !file.startsWith(libs) };
      });
    },
  };
}

/** dockerode loads SSH and gRPC stacks for two rarely used functions. This defers each until its first call. */
export const deferredDockerModules: Plugin = {
  name: "deferred-docker-modules",
  setup(build) {
    build.onResolve({ filter: /^\.\/(ssh|session)$/ }, ({ path, importer }) => {
      if (!/node_modules\/(dockerode|docker-modem)\//.test(importer)) return undefined;
      return { path: `${path}.js`, namespace: "deferred", pluginData: dirname(importer) };
    });
    build.onLoad({ filter: /./, namespace: "deferred" }, ({ path, pluginData }) => ({
      contents: `module.exports = (...args) => require(${JSON.stringify(path)})(...args);`,
      resolveDir: pluginData as string,
    }));
  },
};

// esbuild plugins that keep unused code from being loaded.
import { createRequire } from "node:module";
import { dirname, join, resolve } from "node:path";
import type { Plugin } from "esbuild";

/** Modules of our libraries have no import-time effects, so a program gets only those whose exports it uses. */
export function pureLibraries(top: string): Plugin {
  const libs = join(top, "libs");
  const require = createRequire(join(top, "package.json"));
  return {
    name: "pure-libraries",
    setup(build) {
      build.onResolve({ filter: /^@triarch\/|^[./].*\.ts$/ }, ({ path, resolveDir }) => {
        const file = path.startsWith("@") ? require.resolve(path) : resolve(resolveDir, path);
        return { path: file, sideEffects: !file.startsWith(libs) };
      });
    },
  };
}

/** Imports of libraries that load a large stack for a function which we rarely or never call, by the importer's package. */
const deferredImports: Readonly<Record<string, readonly string[]>> = {
  dockerode: ["./session"],
  "docker-modem": ["./ssh"],
  "prom-client": ["./lib/cluster", "./lib/pushgateway", "./lib/summary"],
};

/** Defers each of those until its first call. */
export const deferredModules: Plugin = {
  name: "deferred-modules",
  setup(build) {
    build.onResolve({ filter: /^\.\/(ssh|session|lib\/\w+)$/ }, ({ path, importer }) => {
      const [, name = ""] = /.*node_modules\/([^/]+)\//.exec(importer) ?? [];
      if (deferredImports[name]?.includes(path) !== true) return undefined;
      return { path: `${path}.js`, namespace: "deferred", pluginData: dirname(importer) };
    });
    build.onLoad({ filter: /./, namespace: "deferred" }, ({ path, pluginData }) => ({
      contents: `module.exports = function (...args) {
        const loaded = require(${JSON.stringify(path)});
        return new.target ? new loaded(...args) : loaded(...args);
      };`,
      resolveDir: pluginData as string,
    }));
  },
};

/**
 * Most programs import these CommonJS libraries with another, and never call them. Each is evaluated when
 * one of its exports is first used.
 */
export function lazyLibraries(top: string): Plugin {
  const require = createRequire(join(top, "package.json"));
  const standIn = (name: string): string => {
    if (name === "dockerode")
      return `module.exports = function (...args) { return new (require("dockerode"))(...args); };`;
    const getters = Object.keys(require(name) as object).map(
      (key) => `get ${key}() { return require("${name}").${key}; }`,
    );
    return `module.exports = { ${getters.join(",")} };`;
  };
  return {
    name: "lazy-libraries",
    setup(build) {
      build.onResolve({ filter: /^(dockerode|fast-jwt|yaml|@opentelemetry\/api)$/ }, ({ path, namespace }) =>
        namespace === "file" ? { path, namespace: "lazy-library" } : undefined,
      );
      build.onLoad({ filter: /./, namespace: "lazy-library" }, ({ path }) => ({
        contents: standIn(path),
        resolveDir: top,
      }));
    },
  };
}

/**
 * Importing a built-in as an ES module evaluates all of its lazy getters: `node:http` alone then loads Node's own
 * copy of undici. Through `require`, only the exports in use are loaded.
 */
export const lazyBuiltins: Plugin = {
  name: "lazy-builtins",
  setup(build) {
    build.onResolve({ filter: /^node:(http|crypto|util|tls|process)$/ }, ({ path, kind }) =>
      kind === "import-statement" ? { path, namespace: "builtin", sideEffects: false } : undefined,
    );
    build.onLoad({ filter: /./, namespace: "builtin" }, ({ path }) => ({
      contents: `module.exports = require("${path}");`,
    }));
  },
};

const undiciCore: Readonly<Record<string, string>> = {
  Agent: "dispatcher/agent",
  Client: "dispatcher/client",
  Pool: "dispatcher/pool",
  ProxyAgent: "dispatcher/proxy-agent",
  buildConnector: "core/connect",
  errors: "core/errors",
};

/** undici's index loads fetch, WebSocket, caches and mocks. This loads it only when more than a dispatcher is used. */
export function lazyUndici(top: string): Plugin {
  const require = createRequire(join(top, "package.json"));
  const getters = Object.keys(require("undici") as object).map((name) => {
    const file = undiciCore[name];
    return `get ${name}() { return ${file === undefined ? `require("./index.js").${name}` : `require("./lib/${file}")`} }`;
  });
  const contents = `Object.assign(require("./lib/dispatcher/dispatcher").prototype, require("./lib/api"));
    module.exports = { ${getters.join(",")} };`;
  return {
    name: "lazy-undici",
    setup(build) {
      build.onResolve({ filter: /^undici$/ }, ({ path, importer }) =>
        importer.endsWith(".ts") ? { path, namespace: "lazy-undici" } : undefined,
      );
      build.onLoad({ filter: /./, namespace: "lazy-undici" }, () => ({
        contents,
        resolveDir: dirname(require.resolve("undici")),
      }));
    },
  };
}

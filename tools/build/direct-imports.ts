// esbuild assigns a module to the chunks of every entry point that can reach it, even through a re-export that the entry
// point does not use. One constant from a package's index would thus load all that any program uses of that package.
// This plugin points each named import at the module that defines the name.
import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { dirname, join } from "node:path";
import type { Plugin } from "esbuild";
import { parseSync } from "oxc-parser";

interface Binding {
  readonly file: string;
  readonly name: string;
}

/** The formatter guarantees this layout. Any other import is left alone, and only loads more. */
const namedImport = /^(import|export) \{([\w\s,$]*)\} from "(@triarch\/[^"]+|\.[^"]*\/index\.ts)";$/gm;
const packageEntry = /\/index\.ts$/;

/** @param consulted receives the files whose exports were read, which the bundle depends on without containing them */
export function directImports(top: string, consulted = new Set<string>()): Plugin {
  const require = createRequire(join(top, "package.json"));
  const resolve = (specifier: string, importer: string): string =>
    specifier.startsWith(".") ? join(dirname(importer), specifier) : require.resolve(specifier);

  const exportsOf = memoized((file): ReadonlyMap<string, Binding> => {
    consulted.add(file);
    const { staticExports } = parseSync(file, readFileSync(file, "utf8")).module;
    const bindings = new Map<string, Binding>();
    for (const { moduleRequest, importName, exportName, isType } of staticExports.flatMap(({ entries }) => entries)) {
      if (isType) continue;
      const specifier = moduleRequest?.value ?? "";
      const source = /^@triarch\/|^\..*\.ts$/.test(specifier) ? resolve(specifier, file) : undefined;
      if (exportName.name !== null) {
        const origin = source !== undefined && importName.name !== null && { file: source, name: importName.name };
        bindings.set(exportName.name, origin || { file, name: exportName.name });
      } else if (source !== undefined) {
        for (const [name, binding] of exportsOf(source)) if (!bindings.has(name)) bindings.set(name, binding);
      }
    }
    return bindings;
  });

  const definitionOf = (binding: Binding): Binding => {
    const next = packageEntry.test(binding.file) ? exportsOf(binding.file).get(binding.name) : undefined;
    return next === undefined || next.file === binding.file ? binding : definitionOf(next);
  };

  const rewritten = memoized((importer) =>
    readFileSync(importer, "utf8").replaceAll(namedImport, (whole, verb: string, list: string, specifier: string) => {
      const index = resolve(specifier, importer);
      const items = list.split(",").map((item) => item.trim());
      const statements = items
        .filter((item) => item !== "" && !/^type (?!as )/.test(item))
        .map((item) => {
          const [imported = "", local = imported] = item.split(" as ");
          const { file, name } = definitionOf({ file: index, name: imported });
          return `${verb} { ${name} as ${local} } from ${JSON.stringify(file)};`;
        });
      // Errors keep their line numbers.
      return statements.join("") + whole.replaceAll(/[^\n]/g, "");
    }),
  );

  return {
    name: "direct-imports",
    setup(build) {
      build.onLoad({ filter: /\.ts$/, namespace: "file" }, ({ path }) => ({ contents: rewritten(path), loader: "ts" }));
    },
  };
}

function memoized<T>(compute: (file: string) => T): (file: string) => T {
  const results = new Map<string, T>();
  return (file) => {
    const result = results.get(file) ?? compute(file);
    results.set(file, result);
    return result;
  };
}

// Lint rules for imports inside a package: folders have an order, and modules form no cycle at run time.
import { existsSync, readFileSync } from "node:fs";
import { basename, dirname, relative, resolve, sep } from "node:path";

/** Visits each relative import or re-export with the file that it names. */
function relativeImports(context, visit) {
  const check = (node) => {
    if (node.source?.value.startsWith(".")) visit(node, resolve(dirname(context.filename), node.source.value));
  };
  return { ImportDeclaration: check, ExportNamedDeclaration: check, ExportAllDeclaration: check };
}

/** Options: `root`, and its folders in `order`. A folder imports only later ones, types included. */
const folderOrder = {
  meta: { type: "problem", schema: [{ type: "object" }] },
  create(context) {
    const [{ root, order }] = context.options;
    const folderOf = (file) => relative(root, dirname(file)).split(sep)[0];
    const own = folderOf(context.filename);
    return relativeImports(context, (node, target) => {
      const other = folderOf(target);
      if (own === "" || other === "") return;
      const unlisted = [own, other].find((folder) => !order.includes(folder));
      if (unlisted !== undefined)
        context.report({ node, message: `add ${unlisted}/ to the folder order in oxlint.config.ts` });
      else if (order.indexOf(other) < order.indexOf(own))
        context.report({ node, message: `${own}/ must not import ${other}/` });
    });
  },
};

const importsByFile = new Map();

function runtimeImports(file) {
  if (!importsByFile.has(file)) {
    const source = file.endsWith(".ts") && existsSync(file) ? readFileSync(file, "utf8") : "";
    const statements = source.matchAll(/^(?:import|export) (?!type )[\w\s{},*]*"(\.[^"]+)"/gm);
    importsByFile.set(
      file,
      [...statements].map(([, path]) => resolve(dirname(file), path)),
    );
  }
  return importsByFile.get(file);
}

function pathBetween(from, to, seen = new Set()) {
  if (from === to) return [to];
  if (seen.has(from)) return undefined;
  seen.add(from);
  for (const next of runtimeImports(from)) {
    const rest = pathBetween(next, to, seen);
    if (rest !== undefined) return [from, ...rest];
  }
  return undefined;
}

const noRuntimeCycle = {
  meta: { type: "problem", schema: [] },
  create: (context) =>
    relativeImports(context, (node, target) => {
      if ((node.importKind ?? node.exportKind) === "type") return;
      const cycle = pathBetween(target, context.filename)?.map((file) => basename(file));
      if (cycle !== undefined) context.report({ node, message: `import cycle: ${cycle.join(" -> ")}` });
    }),
};

export default {
  meta: { name: "imports" },
  rules: { "folder-order": folderOrder, "no-runtime-cycle": noRuntimeCycle },
};

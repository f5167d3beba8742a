// Lint rule: dependencies point down only (apps -> edge -> core -> base).
// A package's layer is the `layer:*` tag in its package.json; a package may import its own layer or a lower one,
// never a path inside another package, and only packages that its package.json names.
// Its `area:*` tag orders it a second time, so that the store, for example, imports nothing from operations.
import { existsSync, readFileSync } from "node:fs";
import { dirname, join, relative, resolve, sep } from "node:path";
import { workspacePackages } from "./packages.js";

const rank = { "layer:base": 0, "layer:core": 1, "layer:edge": 2, "layer:app": 3 };
/** Each area imports only itself and the areas after it. */
const areas = [
  "apps",
  "testing",
  "ops",
  "control",
  "node",
  "network",
  "clients",
  "kube",
  "store",
  "system",
  "base",
].map((name) => `area:${name}`);
const top = join(import.meta.dirname, "../..");
const packagesByName = new Map(workspacePackages(top).map(({ manifest }) => [manifest.name, manifest]));
const manifestCache = new Map();

function readManifest(folder) {
  let manifest = manifestCache.get(folder);
  if (manifest === undefined) {
    const file = join(folder, "package.json");
    manifest = existsSync(file) ? JSON.parse(readFileSync(file, "utf8")) : null;
    manifestCache.set(folder, manifest);
  }
  return manifest;
}

function packageFolder(filename) {
  for (let folder = dirname(filename); ; folder = dirname(folder)) {
    if (existsSync(join(folder, "package.json"))) return folder;
    if (folder === dirname(folder)) return undefined;
  }
}

function layerOf(manifest) {
  return manifest?.nx?.tags?.find((tag) => tag in rank);
}

function areaOf(manifest) {
  return manifest?.nx?.tags?.find((tag) => areas.includes(tag));
}

const downwardImports = {
  meta: { type: "problem", schema: [], docs: { description: "imports must point to the same layer or a lower one" } },
  create(context) {
    const folder = packageFolder(context.filename);
    const manifest = folder && readManifest(folder);
    const layer = layerOf(manifest);
    if (layer === undefined) return {}; // tools/ and test/ may import anything
    const inSources = relative(folder, context.filename).startsWith(`src${sep}`);

    function checkArea(node, target) {
      const [area, targetArea] = [areaOf(manifest), areaOf(target)];
      if (area === undefined || targetArea === undefined) {
        context.report({ node, message: `${area === undefined ? manifest.name : target.name} has no area tag` });
      } else if (areas.indexOf(targetArea) < areas.indexOf(area)) {
        context.report({ node, message: `${area} must not import ${targetArea} (${target.name})` });
      }
    }

    function check(node, specifier) {
      if (typeof specifier !== "string") return;
      if (specifier.startsWith(".")) {
        const target = resolve(dirname(context.filename), specifier);
        if (!target.startsWith(folder + sep)) {
          context.report({ node, message: `"${specifier}" leaves the package; import it by its package name` });
        }
        return;
      }
      const name = /^(@triarch\/[^/]+)(\/.*)?$/.exec(specifier);
      if (name === null) return;
      if (name[2] !== undefined) context.report({ node, message: `deep import "${specifier}"; use "${name[1]}"` });
      if (name[1] === manifest.name) return;
      if (manifest.dependencies?.[name[1]] === undefined && manifest.devDependencies?.[name[1]] === undefined) {
        context.report({ node, message: `${manifest.name} imports ${name[1]} but its package.json does not name it` });
      }
      if (!inSources) return;
      const targetLayer = layerOf(packagesByName.get(name[1]));
      if (targetLayer === undefined) {
        context.report({ node, message: `${name[1]} is not a workspace package with a layer tag` });
        return;
      }
      checkArea(node, packagesByName.get(name[1]));
      if (rank[targetLayer] > rank[layer]) {
        context.report({ node, message: `${layer} must not import ${targetLayer} (${name[1]})` });
      }
    }
    return {
      ImportDeclaration: (node) => check(node, node.source.value),
      ExportNamedDeclaration: (node) => node.source && check(node, node.source.value),
      ExportAllDeclaration: (node) => check(node, node.source.value),
      ImportExpression: (node) => check(node, node.source.type === "Literal" ? node.source.value : undefined),
    };
  },
};

export default {
  meta: { name: "layers" },
  rules: { "downward-imports": downwardImports },
};

// Rewrites esbuild's ES modules for `runtime/loader.ts`. A chunk becomes a function that returns its exports:
//
//   import{a}from"./chunk-A.js";var b=a+1;export{b};
//   (function($loader,$meta,require){"use strict";const{a}=$loader.load("./chunk-A.js");var b=a+1;return{b}})
//
// An entry point stays an ES module, and only its imports change.
//
// Importers get copies of the exports. A few chunks assign to theirs later, such as those with a module that esbuild
// initializes at its first use. They also export `$follow`, which renews an importer's copies after each assignment.
import { Script } from "node:vm";
import { parseSync, Visitor, type EcmaScriptModule, type Program, type Span, type StaticImport } from "oxc-parser";

interface Edit extends Span {
  readonly text: string;
}

/** @returns the result of `chunkScript` for an imported chunk, and undefined for any other module */
export type ScriptOf = (specifier: string) => string | undefined;

const head = `(function($loader,$meta,require){"use strict";`;
const changingHead = `${head}const $followers=[],$follow=(copy)=>{$followers.push(copy);copy($exports())},
$assigned=(value)=>{for(const copy of $followers)copy($exports());return value};`;
const changingTail = `const $own={$follow};$follow((exports)=>Object.assign($own,exports));return $own})`;

export function entryModule(name: string, code: string, scriptOf: ScriptOf): string {
  const { module } = parseSync(name, code, { sourceType: "module" });
  const prelude = `import{loaderFor as $loaderFor}from"./loader.js";const $loader=$loaderFor(import.meta);`;
  return prelude + withLoader(code, module, scriptOf, []);
}

/** @throws SyntaxError if the chunk has a top-level `await` */
export function chunkScript(name: string, code: string, scriptOf: ScriptOf): string {
  const { module, program } = parseSync(name, code, { sourceType: "module" });
  const statements = program.body.filter((statement) => statement.type === "ExportNamedDeclaration");
  const defaults = program.body.filter((statement) => statement.type === "ExportDefaultDeclaration");
  const textOf = ({ start, end }: Span): string => code.slice(start, end);
  // A program that is imported as a library leaves `if (false) await main()`.
  const dead = program.body.filter(
    (node) => node.type === "IfStatement" && textOf(node.test) === "false" && node.alternate === null,
  );
  const specifiers = statements.flatMap((statement) => statement.specifiers);
  const variables = new Set(specifiers.map(({ local }) => textOf(local)));
  // esbuild gives no local variable the name of a top-level one. A pattern's key may match too, which does no harm.
  const assignments = laterAssignments(program, (target) =>
    textOf(target)
      .split(/[^\w$]+/)
      .some((word) => variables.has(word)),
  );
  const exports = [
    ...specifiers.map(({ exported, local }) => property(textOf(exported), textOf(local))),
    ...defaults.map(() => "default:$default"),
  ].join();
  const body = withLoader(code, module, scriptOf, [
    ...assignments.map(({ start }) => ({ start, end: start, text: " $assigned(" })),
    ...assignments.map(({ end }) => ({ start: end, end, text: ")" })),
    ...[...statements, ...dead].map(({ start, end }) => ({ start, end, text: ";" })),
    ...defaults.map(({ start, declaration }) => ({ start, end: declaration.start, text: "const $default=" })),
    ...module.importMetas.map(({ start, end }) => ({ start, end, text: "$meta" })),
  ]);
  const script =
    assignments.length === 0
      ? `${head}${body}\nreturn{${exports}}})`
      : `${changingHead}${body}\nfunction $exports(){return{${exports}}}${changingTail}`;
  new Script(script, { filename: name }); // Checks the syntax.
  return script;
}

/** Import statements take effect before the code around them, so they move to the top. */
function withLoader(
  code: string,
  { staticImports, dynamicImports }: EcmaScriptModule,
  scriptOf: ScriptOf,
  more: readonly Edit[],
): string {
  const edits = [
    ...more,
    ...staticImports.map(({ start, end }) => ({ start, end, text: ";" })),
    ...dynamicImports.map(({ start }) => ({ start, end: start, text: "$loader." })),
  ].sort((left, right) => left.start - right.start);
  const parts = edits.map(({ start, text }, index) => code.slice(edits[index - 1]?.end, start) + text);
  return [
    ...staticImports.map((statement) => loadStatement(statement, scriptOf)),
    ...parts,
    code.slice(edits.at(-1)?.end),
  ].join("");
}

/** Chunks import each other's exports by name. The default export of any other module is the module itself. */
function loadStatement({ moduleRequest, entries }: StaticImport, scriptOf: ScriptOf): string {
  const call = `$loader.load(${JSON.stringify(moduleRequest.value)})`;
  const named: string[] = [];
  const patterns: string[] = [];
  for (const { importName, localName } of entries) {
    if (importName.name === null || importName.name === "default") patterns.push(localName.value);
    else named.push(property(importName.name, localName.value));
  }
  if (named.length > 0 && scriptOf(moduleRequest.value)?.startsWith(changingHead) === true)
    return `let{${named.join()}}={};${call}.$follow(($now)=>({${named.join()}}=$now));\n`;
  if (named.length > 0) patterns.push(`{${named.join()}}`);
  return patterns.length === 0 ? `${call};\n` : patterns.map((pattern) => `const ${pattern}=${call};\n`).join("");
}

function property(key: string, variable: string): string {
  return key === variable ? key : `${key}:${variable}`;
}

/** The assignments to variables that may run after the chunk's top level has. */
function laterAssignments(program: Program, isExported: (target: Span) => boolean): Span[] {
  const found: Span[] = [];
  let depth = 0;
  const [enter, leave] = [(): void => void depth++, (): void => void depth--];
  const consider = (assignment: Span, target: Span & { readonly type: string }): void => {
    if (depth > 0 && target.type !== "MemberExpression" && isExported(target)) found.push(assignment);
  };
  new Visitor({
    FunctionDeclaration: enter,
    FunctionExpression: enter,
    ArrowFunctionExpression: enter,
    "FunctionDeclaration:exit": leave,
    "FunctionExpression:exit": leave,
    "ArrowFunctionExpression:exit": leave,
    AssignmentExpression: (node) => consider(node, node.left),
    UpdateExpression: (node) => consider(node, node.argument),
  }).visit(program);
  return found;
}

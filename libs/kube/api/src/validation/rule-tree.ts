// The CEL rules of a custom resource's schema, by the values that they apply to. A rule is compiled when it first runs,
// so that the evaluation can pause between compilations.
import { type CelProgram, compileCel, optionalOf } from "@triarch/cel";
import { type JsonObject, textAt } from "@triarch/apimachinery";
import { type CelShape, celShape } from "./crd-cel-types.ts";
import { rulesOf } from "./crd-rules.ts";
import { propertiesOf, schemaAt, type SchemaNode, schemasAt } from "./crd-tree.ts";

export interface CompiledRule {
  readonly rule: JsonObject;
  readonly program: CelProgram | string;
  readonly message: CelProgram | undefined;
  readonly usesOld: boolean;
}

export interface Rule {
  readonly rule: JsonObject;
  compiled: CompiledRule | undefined;
}

/** The rules of a node and its descendants. Subtrees without rules are omitted. */
export interface RuleTree {
  readonly node: SchemaNode;
  readonly shape: CelShape;
  readonly rules: readonly Rule[];
  readonly fields: ReadonlyMap<string, RuleTree>;
  readonly items: RuleTree | undefined;
  readonly values: RuleTree | undefined;
  /** The rules in `allOf`, which apply to the same value. */
  readonly also: readonly RuleTree[];
}

/** Cost: O(schema); once for each version of a definition. */
export function ruleTreeOf(node: SchemaNode, isResource: boolean, structure: SchemaNode = node): RuleTree | undefined {
  if (!mayHaveRules(node)) return undefined;
  if (isResource || structure !== node) return treeOf(node, isResource, structure);
  if (!knownTrees.has(node)) knownTrees.set(node, treeOf(node, false, node));
  return knownTrees.get(node);
}

/** Most nodes are scalars without rules. */
function mayHaveRules(node: SchemaNode): boolean {
  const inner = node["x-kubernetes-validations"] ?? node.properties ?? node.items ?? node.additionalProperties;
  return (inner ?? node["allOf"]) !== undefined;
}

/** Cached, because each default in a schema is validated by all rules below it. */
const knownTrees = new WeakMap<SchemaNode, RuleTree | undefined>();

function treeOf(node: SchemaNode, isResource: boolean, structure: SchemaNode): RuleTree | undefined {
  const shape = celShape(structure, isResource);
  if (shape === undefined) return undefined;
  const inner = (part: SchemaNode | undefined, whole: SchemaNode | undefined): RuleTree | undefined =>
    part === undefined || whole === undefined
      ? undefined
      : ruleTreeOf(part, whole["x-kubernetes-embedded-resource"] === true, whole);
  const fields = new Map<string, RuleTree>();
  for (const [name, child] of propertiesOf(node)) {
    const tree = mayHaveRules(child) ? inner(child, structure.properties?.[name]) : undefined;
    if (tree !== undefined) fields.set(name, tree);
  }
  const [items, values] = (["items", "additionalProperties"] as const).map((field) =>
    inner(schemaAt(node, field), schemaAt(structure, field)),
  );
  const also = schemasAt(node, "allOf").flatMap((part) => ruleTreeOf(part, isResource, structure) ?? []);
  const rules = rulesOf(node)
    .filter((rule) => textAt(rule, "rule").trim() !== "")
    .map((rule) => ({ rule, compiled: undefined }));
  const isBare = rules.length + fields.size + also.length === 0 && items === undefined && values === undefined;
  return isBare ? undefined : { node: structure, shape, rules, fields, items, values, also };
}

/** Cost: see `compileCel`. */
export function compileRule(rule: JsonObject, { type }: CelShape): CompiledRule {
  const old = rule["optionalOldSelf"] === true ? optionalOf(type) : type;
  const scope = {
    variables: new Map([
      ["self", type],
      ["oldSelf", old],
    ]),
  };
  const program = compileCel(textAt(rule, "rule"), scope);
  const text = textAt(rule, "messageExpression");
  const message = text === "" ? undefined : compileCel(text, scope);
  return {
    rule,
    program,
    message: typeof message === "string" ? undefined : message,
    usesOld: typeof program !== "string" && program.checked.names.has("oldSelf"),
  };
}

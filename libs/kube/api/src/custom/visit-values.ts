// Walks the values of a custom resource together with their schema nodes.
import { isList, isObject, type JsonObject, type JsonValue, ownField } from "@triarch/apimachinery";
import { propertiesOf, schemaAt, type SchemaNode } from "../validation/crd-tree.ts";

type Visit = (path: string, node: SchemaNode, value: JsonValue) => void;

/**
 * Visits the values whose schema node matches a predicate, parents first.
 * Cost: O(schema) for the first object, then O(values on the paths to matching nodes and their siblings)
 */
export class ValueVisitor {
  readonly #isOfInterest: (node: SchemaNode) => boolean;
  /** Caches whether a node or one of its descendants matches. */
  readonly #known = new WeakMap<SchemaNode, boolean>();

  constructor(isOfInterest: (node: SchemaNode) => boolean) {
    this.#isOfInterest = isOfInterest;
  }

  visit(node: SchemaNode | undefined, value: JsonValue, visit: Visit, path = ""): void {
    if (node === undefined || !this.#leadsOn(node)) return;
    if (this.#isOfInterest(node)) visit(path, node, value);
    if (isList(value)) {
      const items = schemaAt(node, "items");
      if (items !== undefined && this.#leadsOn(items))
        value.forEach((item, i) => this.visit(items, item, visit, `${path}[${i}]`));
    } else if (isObject(value)) this.#fields(node, value, visit, path);
  }

  #fields(node: SchemaNode, object: JsonObject, visit: Visit, path: string): void {
    const values = schemaAt(node, "additionalProperties");
    for (const [name, field] of Object.entries(object)) {
      const known = ownField(node.properties ?? {}, name) as SchemaNode | undefined;
      const inner = known ?? values;
      if (field === undefined || inner === undefined || !this.#leadsOn(inner)) continue;
      const child = path === "" ? name : `${path}.${name}`;
      this.visit(inner, field, visit, known === undefined ? `${path}[${name}]` : child);
    }
  }

  #leadsOn(node: SchemaNode): boolean {
    // Most nodes are scalars, for which the cache costs more than the predicate.
    if ((node.properties ?? node.items ?? node.additionalProperties) === undefined) return this.#isOfInterest(node);
    const known = this.#known.get(node);
    if (known !== undefined) return known;
    const inner = [schemaAt(node, "items"), schemaAt(node, "additionalProperties")];
    const all = [...inner, ...propertiesOf(node).map(([, child]) => child)];
    const found = this.#isOfInterest(node) || all.some((child) => child !== undefined && this.#leadsOn(child));
    this.#known.set(node, found);
    return found;
  }
}

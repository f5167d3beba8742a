// Converts a YAML syntax tree to JSON values. Aliases are bounded by the size of what they expand to, not by their count.
import {
  deepCopyValue,
  documentSize,
  documentValuesMax,
  isObject,
  type MutableObject,
  type MutableValue,
  setOwn,
} from "@triarch/apimachinery";
import { isAlias, isMap, isScalar, isSeq, type Pair, type ParsedNode, type Scalar } from "yaml";

/** The approximate JSON size that aliases may add to one document: the size of the largest request body. */
const aliasBytesMax = 3 * 1024 * 1024;
/** The size charged for each node besides its characters. */
const nodeBytes = 4;
/** Levels of lists and maps, as for JSON. */
export const yamlDepthMax = 1000;
const repeatedKeysMax = 64;

type Child = ParsedNode | null;

interface Anchor {
  /** Absent while the anchored node is being converted. */
  value?: MutableValue;
  bytes: number;
}

/** Converts the nodes of one document. Cost: O(document + aliasBytesMax). */
export class YamlConverter {
  /** Keys that a mapping has more than once, in document order. */
  readonly repeatedKeys: { readonly key: string; readonly offset: number }[] = [];
  readonly #text: string;
  readonly #anchors = new Map<string, Anchor>();
  #bytes = 0;
  #aliasBytes = 0;
  #aliasValues = 0;

  constructor(text: string) {
    this.#text = text;
  }

  /** @throws Error for an invalid alias, merge or key */
  convert(node: Child): MutableValue {
    if (node === null) return null;
    if (isAlias(node)) return this.#expand(node.source);
    const startBytes = this.#bytes;
    const anchor: Anchor = { bytes: 0 };
    if (node.anchor !== undefined) this.#anchors.set(node.anchor, anchor);
    this.#bytes += nodeBytes;
    if (isMap(node)) anchor.value = this.#mapping(node.items);
    else anchor.value = isSeq(node) ? node.items.map((item) => this.convert(item)) : this.#scalar(node);
    anchor.bytes = this.#bytes - startBytes;
    return anchor.value;
  }

  #expand(name: string): MutableValue {
    const anchor = this.#anchors.get(name);
    if (anchor === undefined) throw new Error(`yaml: unknown anchor '${name}' referenced`);
    if (anchor.value === undefined) throw new Error(`yaml: anchor '${name}' value contains itself`);
    this.#bytes += anchor.bytes;
    this.#aliasBytes += anchor.bytes;
    const { values, depth } = documentSize(anchor.value);
    this.#aliasValues += values;
    if (this.#aliasBytes > aliasBytesMax || this.#aliasValues > documentValuesMax) {
      throw new Error("yaml: document contains excessive aliasing");
    }
    if (depth > yamlDepthMax) throw new Error("exceeded max depth");
    return deepCopyValue(anchor.value);
  }

  #scalar({ value, type, range: [start, end], source }: Scalar.Parsed): MutableValue {
    this.#bytes += end - start;
    if (typeof value === "symbol") return source;
    if (typeof value !== "string") return value as MutableValue;
    if (end < this.#text.length || (type !== "BLOCK_LITERAL" && type !== "BLOCK_FOLDED")) return value;
    // The parser ends a block scalar with a line break even when the input ends without one.
    const lastLine = this.#text.slice(this.#text.lastIndexOf("\n") + 1);
    return lastLine.trim() !== "" && value.endsWith("\n") ? value.slice(0, -1) : value;
  }

  #mapping(pairs: readonly Pair<ParsedNode, Child>[]): MutableObject {
    const object: MutableObject = {};
    const keys = new Set<string>();
    for (const pair of pairs) {
      if (isScalar(pair.key) && typeof pair.key.value === "symbol") {
        mergeInto(object, this.convert(pair.value));
        continue;
      }
      const key = keyText(this.convert(pair.key));
      if (keys.has(key) && this.repeatedKeys.length < repeatedKeysMax) {
        this.repeatedKeys.push({ key, offset: pair.key.range[0] });
      }
      keys.add(key);
      setOwn(object, key, this.convert(pair.value));
    }
    return object;
  }
}

function keyText(key: MutableValue): string {
  if (typeof key === "object" && key !== null) throw new Error("yaml: invalid map key: a key must be a scalar");
  return String(key ?? "");
}

/** Applies a merge key (`<<`). Keys that the mapping already has take precedence. */
function mergeInto(object: MutableObject, merged: MutableValue): void {
  for (const source of Array.isArray(merged) ? merged : [merged]) {
    if (!isObject(source)) throw new Error("yaml: map merge requires map or sequence of maps as the value");
    for (const [key, value] of Object.entries(source)) {
      if (!Object.hasOwn(object, key)) setOwn(object, key, value ?? null);
    }
  }
}

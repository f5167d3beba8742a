// Responses in YAML. The `yaml` package takes about 10 µs for each value, so large documents use a plainer writer.
import { documentSize, exactJson, isList, isObject, type JsonValue } from "@triarch/apimachinery";
import { stringify } from "yaml";

const styledValuesMax = 5_000;
/** Deeper levels are written in flow style, because their indentation would multiply the size of the response. */
const blockDepthMax = 48;
/** YAML's limit for a key that is not marked with `?`. */
const implicitKeyLengthMax = 1_000;

/**
 * Writes YAML as Kubernetes does: sorted fields, unindented lists, and quotes around any string that YAML 1.1 or 1.2
 * would read as another type (`no`, `012`, `2026-01-02`).
 */
export function yamlText(value: JsonValue): string {
  const { values, depth } = documentSize(value);
  return values <= styledValuesMax && depth <= blockDepthMax ? stringify(value, yamlForm) : `${block(value, "")}\n`;
}

const yamlForm = {
  version: "1.1",
  compat: "core",
  aliasDuplicateObjects: false,
  lineWidth: 0,
  sortMapEntries: true,
  indentSeq: false,
} as const;

/** The first line has no indentation, and the last no line break. */
function block(value: JsonValue, indent: string): string {
  return isBlock(value, indent) ? blockLines(value, indent) : flow(value);
}

function blockLines(value: JsonValue, indent: string): string {
  const lines = isList(value)
    ? value.map((item) => `- ${block(item, `${indent}  `)}`)
    : entriesOf(value).map(([key, member]) => entry(key, member, indent));
  return lines.reduce((text, line) => `${text}\n${indent}${line}`);
}

function entry(key: string, value: JsonValue, indent: string): string {
  const name = flow(key);
  const head = name.length > implicitKeyLengthMax ? `? ${name}\n${indent}:` : `${name}:`;
  const inner = isList(value) ? indent : `${indent}  `;
  return isBlock(value, inner) ? `${head}\n${inner}${blockLines(value, inner)}` : `${head} ${flow(value)}`;
}

function isBlock(value: JsonValue, indent: string): boolean {
  if (indent.length > 2 * blockDepthMax) return false;
  return isList(value)
    ? value.length > 0
    : isObject(value) && Object.keys(value).some((key) => value[key] !== undefined);
}

function entriesOf(value: JsonValue): readonly (readonly [string, JsonValue])[] {
  if (!isObject(value)) return [];
  const keys = Object.keys(value).filter((key) => value[key] !== undefined);
  return keys.sort().map((key) => [key, value[key] ?? null]);
}

const plainString = /^(?!(?:y|n|yes|no|on|off|true|false|null|e[-\d]+)$)[a-z][\w./-]*$/i;
/** JSON leaves these unescaped, but YAML forbids them or reads them as line breaks. */
const unprintable = /[\u007f-\u009f\u2028\u2029\ufeff\ufffe\uffff]/g;

function flow(value: JsonValue): string {
  if (typeof value === "string" && plainString.test(value)) return value;
  return exactJson(value).replace(unprintable, (found) => `\\u${found.charCodeAt(0).toString(16).padStart(4, "0")}`);
}

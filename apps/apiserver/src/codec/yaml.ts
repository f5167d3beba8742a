// YAML 1.1 as Kubernetes reads it: `y` and `on` are booleans, but `12:30` and `2026-01-02` are texts. The first document
// counts, aliases are bounded. Of a key that is there twice the last value counts, and only strict readers mind.
import type { JsonValue } from "@triarch/api";
import { type Document, isScalar, LineCounter, parseDocument, type ScalarTag, type Tags, visit } from "yaml";
import { goNumber } from "./go-number.ts";

/** Aliases that one YAML body may resolve; past it 400. */
export const aliasesMax = 100;
/** The maximum number of duplicate keys reported. */
const repeatedKeysMax = 64;

export interface YamlText {
  readonly value: JsonValue;
  /** Keys that are there twice, in the words of Go's reader; `undefined` where there are none. */
  readonly duplicates: string | undefined;
}

const known = "tag:yaml.org,2002:";
const numberTag = (name: string): ScalarTag => ({
  tag: known + name,
  default: true,
  test: /^[-+.\d]/,
  resolve: (text) => goNumber(text) ?? text,
});
const binaryTag: ScalarTag = {
  tag: `${known}binary`,
  resolve: (text) => Buffer.from(text, "base64").toString(),
};
const ownTags: ReadonlySet<string> = new Set(["int", "float", "timestamp", "binary"].map((name) => known + name));

/** What looks like a number is read by Go's rules; what looks like a time stays a text. */
function goTags(tags: Tags): Tags {
  const others = tags.filter((tag) => typeof tag === "string" || !ownTags.has(tag.tag));
  return [...others, numberTag("int"), numberTag("float"), binaryTag];
}

/** Text that is no YAML; `message` is one line. */
export class YamlError extends Error {
  override readonly name = "YamlError";
}

/** What the text of repeated keys begins with, before a line for each. */
export const yamlErrorsHead = "yaml: unmarshal errors:";

/** @throws YamlError */
export function readYaml(text: string): YamlText {
  try {
    const lineCounter = new LineCounter();
    // The reader's own look for repeated keys compares each with all others.
    const document = parseDocument(text, { version: "1.1", uniqueKeys: false, customTags: goTags, lineCounter });
    const broken = document.errors.find(({ code }) => code !== "MULTIPLE_DOCS");
    if (broken !== undefined) throw broken;
    const lines = repeatedKeys(document).map(
      ({ key, at }) => `  line ${lineCounter.linePos(at).line}: key ${JSON.stringify(key)} already set in map`,
    );
    const duplicates = lines.length === 0 ? undefined : [yamlErrorsHead, ...lines].join("\n");
    return { value: document.toJS({ maxAliasCount: aliasesMax }) as JsonValue, duplicates };
  } catch (error) {
    throw new YamlError(failureText(error as Error), { cause: error });
  }
}

interface RepeatedKey {
  readonly key: string;
  readonly at: number;
}

/** In the order of the text. Cost: O(document) */
function repeatedKeys(document: Document): readonly RepeatedKey[] {
  const found: RepeatedKey[] = [];
  visit(document, {
    Map: (_, { items }) => {
      const keys = new Set<string>();
      for (const { key } of items) {
        if (!isScalar(key) || found.length >= repeatedKeysMax) continue;
        const name = String(key.value);
        if (keys.has(name) && name !== "<<") found.push({ key: name, at: key.range?.[0] ?? 0 });
        keys.add(name);
      }
    },
  });
  return found.sort((left, right) => left.at - right.at);
}

/** The first line of what the YAML reader says; it meets nesting without end as the end of its stack. */
function failureText(error: Error): string {
  if (error.message.startsWith("Maximum call stack size exceeded")) return "exceeded max depth";
  return error.message.split("\n")[0] ?? "";
}

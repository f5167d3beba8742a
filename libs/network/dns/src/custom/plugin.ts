// What the directives have in common. Names are lower case and have no final dot; the root zone is the empty string.
import type { Question } from "dns-packet";
import { RE2JS } from "re2js";
import { messageOf } from "@triarch/base";
import { isInDomain } from "../cluster-zone.ts";
import type { Resolution } from "../message.ts";
import { isEncodableName } from "../names.ts";
import { invalid, type Directive } from "./corefile.ts";

/** Returns undefined to pass the question on. */
export type Responder = (question: Question) => Resolution | undefined;

export interface ParseContext {
  /** Of the server block. */
  readonly zones: readonly string[];
  readonly patterns: Patterns;
  readonly files: MountedFiles;
  /** Reports a line that has no effect. */
  readonly ignore: (directive: Directive) => void;
}

/** The groups of the first match, by number and by name. */
export type Pattern = (name: string) => ReadonlyMap<string, string> | undefined;

const patternLengthMax = 256;
/** Of all patterns together. A name costs at most this many steps for each of its characters. */
const instructionsMax = 2_048;
/** More than one ConfigMap can list. */
const zoneRecordsMax = 100_000;

/** Compiles Go's regular expressions for an engine whose time is linear. */
export class Patterns {
  #instructions = 0;

  /** As in CoreDNS, the pattern sees the name with its final dot. */
  compile(directive: Directive, source: string): Pattern {
    if (source.length > patternLengthMax)
      throw invalid(directive, `a regular expression may have ${patternLengthMax} characters; shorten it`);
    let compiled: RE2JS;
    try {
      compiled = RE2JS.compile(source);
    } catch (error) {
      throw invalid(directive, `${messageOf(error)}; use Go's syntax`);
    }
    this.#instructions += compiled.programSize();
    if (this.#instructions > instructionsMax)
      throw invalid(directive, "the regular expressions are too large together; use exact names, suffixes or zones");
    const groups = [...Array(compiled.groupCount() + 1).keys(), ...Object.keys(compiled.namedGroups())];
    return (name) => {
      const matcher = compiled.matcher(`${name}.`);
      return matcher.find() ? new Map(groups.map((group) => [String(group), matcher.group(group) ?? ""])) : undefined;
    };
  }
}

export function normalName(text: string): string {
  return text.toLowerCase().replace(/\.$/, "");
}

export function validName(directive: Pick<Directive, "location">, text: string): string {
  const name = normalName(text);
  if (/^[\w.-]*$/.test(name) && isEncodableName(name)) return name;
  throw invalid(
    directive,
    `${text.slice(0, 100)} is not a DNS name${text.includes("*") ? "; use a template for a wildcard" : ""}`,
  );
}

/** Without any, they mean every name that reaches the directive. */
export function zonesOf(directive: Directive, words: readonly string[]): readonly string[] {
  return words.length === 0 ? [""] : words.map((word) => validName(directive, word));
}

export function isInZones(name: string, zones: readonly string[]): boolean {
  return zones.some((zone) => zone === "" || isInDomain(name, zone));
}

/** The name, and each zone above it up to the root. */
export function enclosingZones(name: string): readonly string[] {
  const labels = name.split(".");
  return [...labels.map((_, first) => labels.slice(first).join(".")), ""];
}

export interface MountedFile {
  readonly key: string;
  readonly text: string;
}

/** k3s mounts each key of the ConfigMap as a file. Many blocks may name the same one. */
export class MountedFiles {
  readonly #data: Readonly<Record<string, string>>;
  readonly #parsed = new Map<object, Map<string, unknown>>();
  #recordCount = 0;

  constructor(data: Readonly<Record<string, string>>) {
    this.#data = data;
  }

  /** Calls `parse` once for each file. */
  read<T>(directive: Directive, path: string, parse: (file: MountedFile) => T): T {
    const [, key = ""] = /^(?:\/etc\/coredns\/)?custom\/(.+)$/.exec(path) ?? [];
    if (!Object.hasOwn(this.#data, key))
      throw invalid(
        directive,
        `cannot read ${path}; add its content to this ConfigMap, and name /etc/coredns/custom/KEY`,
      );
    const results = this.#parsed.get(parse) ?? new Map<string, unknown>();
    this.#parsed.set(parse, results);
    if (!results.has(key)) results.set(key, parse({ key, text: this.#data[key] ?? "" }));
    return results.get(key) as T;
  }

  /** The names in a zone file are relative, so each zone that uses it has records of its own. */
  chargeRecords(directive: Directive, count: number): void {
    this.#recordCount += count;
    if (this.#recordCount > zoneRecordsMax)
      throw invalid(
        directive,
        `the zones have more than ${zoneRecordsMax} records together; use rewrite for copies of a zone`,
      );
  }
}

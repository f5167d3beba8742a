// Caches the encoded entries of one OpenAPI version, so that a changed definition rebuilds only its own fragment.
import { numberAt, objectAt, textAt } from "@triarch/apimachinery";
import type { Stages } from "../stages.ts";
import type { ServedRelease } from "../schema/additions.ts";
import type { ResourceInfo } from "../schema/resource-info.ts";
import {
  buildFragment,
  buildTypeEntry,
  type Entry,
  type Fragment,
  type OpenApiVersion,
  type TypeEntry,
} from "./entries.ts";

/** Equal keys mean equal fragments. */
export type FragmentKey = string | ResourceInfo;

/** Each list is sorted by name. */
export interface Entries {
  readonly paths: readonly Entry[];
  readonly schemas: readonly Entry[];
}

const knownKeys = new WeakMap<ResourceInfo, FragmentKey>();

export function fragmentKey(info: ResourceInfo): FragmentKey {
  return knownKeys.getOrInsertComputed(info, newFragmentKey);
}

/** A definition's generation follows its spec. Names and verbs also depend on its status and its deletion. */
function newFragmentKey(info: ResourceInfo): FragmentKey {
  const metadata = objectAt(info.custom?.definition ?? {}, "metadata") ?? {};
  const [uid, generation] = [textAt(metadata, "uid"), numberAt(metadata, "generation")];
  if (uid === "" || generation === undefined) return info;
  return [uid, generation, info.group, info.version, info.resource, info.kind, info.listKind, ...info.verbs].join(" ");
}

/** Bound: the built-in types and resources, and the custom resources of the last `retain`. */
export class EntryCache {
  readonly #version: OpenApiVersion;
  readonly #release: ServedRelease;
  readonly #types = new Map<string, TypeEntry>();
  readonly #builtIn = new Map<FragmentKey, Fragment>();
  readonly #custom = new Map<FragmentKey, Fragment>();

  constructor(version: OpenApiVersion, release: ServedRelease) {
    this.#version = version;
    this.#release = release;
  }

  /** Evicts the fragments of all other custom resources. */
  retain(custom: readonly ResourceInfo[]): void {
    const kept = new Set(custom.map(fragmentKey));
    for (const key of this.#custom.keys()) if (!kept.has(key)) this.#custom.delete(key);
  }

  /** Of two schemas with one name, a built-in one wins, and otherwise the first. */
  *entriesOf(infos: readonly ResourceInfo[]): Stages<Entries> {
    const fragments: Fragment[] = [];
    for (const info of infos) {
      const [cache, key] = [info.custom === undefined ? this.#builtIn : this.#custom, fragmentKey(info)];
      const fragment = cache.get(key) ?? (yield* buildFragment(info, this.#version));
      cache.set(key, fragment);
      fragments.push(fragment);
    }
    const types: Entry[] = [];
    // The loop also visits the names that it adds.
    const typeNames = new Set(fragments.flatMap(({ references }) => references));
    for (const name of typeNames) {
      const type = this.#types.get(name) ?? (yield* buildTypeEntry(name, this.#version, this.#release));
      this.#types.set(name, type);
      types.push(type);
      for (const reference of type.references) typeNames.add(reference);
    }
    yield;
    const paths = sortedOnce(fragments.flatMap((fragment) => fragment.paths));
    yield;
    return { paths, schemas: sortedOnce([...types, ...fragments.flatMap((fragment) => fragment.schemas)]) };
  }
}

function sortedOnce(entries: readonly Entry[]): readonly Entry[] {
  const sorted = entries.toSorted((left, right) => Number(left.name > right.name) - Number(left.name < right.name));
  return sorted.filter(({ name }, index) => name !== sorted[index - 1]?.name);
}

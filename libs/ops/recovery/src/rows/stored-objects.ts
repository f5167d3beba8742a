// Turns rows of the store into Kubernetes objects, the way the API server reads them.
import { decodeStored, findKind, isProtobuf, resources, type ResourceInfo } from "@triarch/api";
import { isObject, objectAt, parseExactJson, textAt, type JsonObject, type JsonValue } from "@triarch/apimachinery";
import { utf8TextStrict } from "@triarch/base";
import {
  BlockingSeeds,
  encryptionOf,
  transformerFor,
  type EncryptionConfiguration,
  type Transformer,
} from "@triarch/encryption";

/** The resource that a key belongs to. Custom resources have no `kind` here. */
export type KeyResource = Pick<ResourceInfo, "group" | "resource" | "storagePrefix"> & { readonly kind?: string };

const builtIn = new Map(
  resources
    .toSorted((left, right) => right.group.length - left.group.length)
    .map((resource) => [resource.storagePrefix, resource]),
);

/** @returns undefined for a key that the API does not serve */
export function resourceOfKey(key: string): KeyResource | undefined {
  const [, root, first = "", second = "", rest] = key.split("/", 5);
  if (root !== "registry") return undefined;
  const storagePrefix = `/registry/${first}/${second}`;
  const known = builtIn.get(`/registry/${first}`) ?? builtIn.get(storagePrefix);
  return (
    known ?? (first.includes(".") && rest !== undefined ? { group: first, resource: second, storagePrefix } : undefined)
  );
}

/** `resourceOfKey` for a sequence of keys, in which the next one often has the resource of the previous one. */
export class ResourceFinder {
  #recent: { readonly prefix: string; readonly resource: KeyResource } | undefined;

  of(key: string): KeyResource | undefined {
    if (this.#recent !== undefined && key.startsWith(this.#recent.prefix)) return this.#recent.resource;
    const resource = resourceOfKey(key);
    if (resource !== undefined) this.#recent = { prefix: `${resource.storagePrefix}/`, resource };
    return resource;
  }
}

/** `deployments.apps`, `pods` */
export function qualifiedName({ group, resource }: Pick<KeyResource, "group" | "resource">): string {
  return group === "" ? resource : `${resource}.${group}`;
}

/** The namespace in a key of the resource; empty for a cluster-scoped object. */
export function namespaceOfKey(key: string, { storagePrefix }: KeyResource): string {
  const [first = "", name] = key.slice(storagePrefix.length + 1).split("/");
  return name === undefined ? "" : first;
}

/** A string field of an object's metadata, or the empty string. */
export function metadataField(object: JsonObject, field: string): string {
  return textAt(objectAt(object, "metadata"), field);
}

/** Decrypts and decodes rows. */
export class RowDecoder {
  readonly #configuration: EncryptionConfiguration | undefined;
  readonly #seeds = new BlockingSeeds();
  readonly #transformers = new Map<string, Transformer>();

  constructor(configuration: EncryptionConfiguration | undefined) {
    this.#configuration = configuration;
  }

  /** @throws Error that says why the API server could not serve the row */
  decode(resource: KeyResource, key: string, stored: Uint8Array): JsonObject {
    const value = this.#decrypt(resource, key, stored);
    const parsed = isProtobuf(value) ? undefined : parseObject(value);
    const object = parsed !== undefined && isServed(resource, parsed) ? parsed : decodeStored(value).object;
    if (objectAt(object, "metadata") === undefined) throw new Error("the object has no metadata");
    if (isServed(resource, object)) return object;
    const type = JSON.stringify(`${textAt(object, "apiVersion")} ${textAt(object, "kind")}`);
    throw new Error(`${type} cannot be converted to a served version of ${qualifiedName(resource)}`);
  }

  /** @returns the object, or the reason why the API server could not serve the row */
  tryDecode(resource: KeyResource, key: string, stored: Uint8Array): JsonObject | string {
    try {
      return this.decode(resource, key, stored);
    } catch (error) {
      return error instanceof Error ? error.message : String(error);
    }
  }

  /** Whether the row is encrypted at rest, and no keys were given. */
  lacksKeys(stored: Uint8Array): boolean {
    return this.#configuration === undefined && encryptionOf(stored) !== undefined;
  }

  #decrypt(resource: KeyResource, key: string, stored: Uint8Array): Uint8Array {
    if (this.#configuration === undefined) {
      const used = encryptionOf(stored);
      if (used === undefined) return stored;
      throw new Error(
        `encrypted at rest with key ${JSON.stringify(`${used.provider}:${used.keyName}`)}; pass --encryption-provider-config${used.keyName.startsWith("triarch-") ? " with the output of `triarch secrets-encryption export`" : ""}, or for a scheduled backup --key-file with the recovery key`,
      );
    }
    const transformer =
      this.#transformers.get(resource.storagePrefix) ?? transformerFor(this.#configuration, resource, this.#seeds);
    this.#transformers.set(resource.storagePrefix, transformer);
    return transformer.fromStorage(key, stored).value;
  }
}

function isServed({ kind }: KeyResource, object: JsonObject): boolean {
  return kind === undefined || (object["kind"] === kind && findKind(textAt(object, "apiVersion"), kind) !== undefined);
}

function parseObject(value: Uint8Array): JsonObject {
  try {
    const parsed = parseExactJson(utf8TextStrict(value)) as JsonValue;
    if (isObject(parsed)) return parsed;
  } catch {
    // The parser's message quotes the value, which may be a Secret.
  }
  throw new Error("the value is neither a JSON object nor Kubernetes protobuf");
}

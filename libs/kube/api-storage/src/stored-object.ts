// One version of an object in the cache. It holds the bytes for clients, and its labels and selector fields once they
// have been needed. Decoded objects are large, so `DecodedObjects` bounds them.
import type { Stages } from "@triarch/api";
import { utf8, utf8Text, utf8TextStrict } from "@triarch/base";
import { KmsError, type Transformer } from "@triarch/encryption";
import type { JsonObject, JsonValue } from "@triarch/apimachinery";
import type { DecodedObjects } from "./decoded-objects.ts";
import { StorageError } from "./errors.ts";
import {
  apiVersionOf,
  encodeVersion,
  headText,
  isOwnForm,
  isProtobufRow,
  labelsJson,
  namesVersion,
  parseObject,
  readStored,
  selectableOutline,
  withRevision,
  type ConvertElsewhere,
  type DecodeForeign,
  type EncodedBytes,
} from "./stored-form.ts";
import type { KeptMessage, KeptMessages } from "./kept-messages.ts";
import { outlineOf } from "./json-members.ts";
import { storeKey } from "./keys.ts";
import { jsonSliceBytes, parseInStages } from "./staged-json.ts";
import { PreparedObject } from "./stored-values.ts";
import type { EncodedObject, ObjectKey, Selection, SelectorValues, StoredResource } from "./types.ts";

/** Extracts selector fields. It gets the outline (`outlineOf`) of a built-in object, the `selectableOutline` of a custom resource, and all of a ResourceSlice. */
export type FieldsOf = (resource: StoredResource, object: JsonObject) => SelectorValues;
/** Encodes an object's JSON as protobuf. The result is valid until the next call. `@triarch/api` implements it. */
export type MessageOf = (resource: StoredResource, json: Uint8Array) => Uint8Array;

/** Selects how a resource is encrypted at rest. */
export type TransformerOf = (resource: StoredResource) => Transformer;

/** The most label sets that are interned per resource. At the limit the table is cleared; objects keep their labels. */
const sharedLabelsMax = 4_096;
/** Longer label sets are not interned. */
const sharedLabelsLengthMax = 4_096;

/** A shorter protobuf row is converted in a few tens of milliseconds at most. */
export const convertedAheadBytesMin = 256 * 1024;

/** The codec that all objects of one resource share. It decodes their bytes and extracts their selector fields. */
export class ResourceForm {
  readonly resource: StoredResource;
  readonly #transformer: Transformer | undefined;
  readonly #head: Uint8Array;
  readonly #decodeForeign: DecodeForeign | undefined;
  readonly #convertElsewhere: ConvertElsewhere | undefined;
  readonly #fieldsOf: FieldsOf;
  readonly #messageOf: MessageOf;
  readonly #decoded: DecodedObjects;
  readonly #messages: KeptMessages;
  readonly #labels = new SharedLabels();

  constructor(
    resource: StoredResource,
    parts: {
      readonly transformerOf?: TransformerOf | undefined;
      readonly decodeForeign: DecodeForeign | undefined;
      readonly convertElsewhere?: ConvertElsewhere | undefined;
      readonly fieldsOf: FieldsOf;
      readonly messageOf: MessageOf;
      readonly decoded: DecodedObjects;
      readonly messages: KeptMessages;
    },
  ) {
    this.resource = resource;
    this.#transformer = parts.transformerOf?.(resource);
    this.#head = utf8(headText(apiVersionOf(resource), resource.kind));
    this.#decodeForeign = parts.decodeForeign;
    this.#convertElsewhere = parts.convertElsewhere;
    this.#fieldsOf = parts.fieldsOf;
    this.#messageOf = parts.messageOf;
    this.#decoded = parts.decoded;
    this.#messages = parts.messages;
  }

  /**
   * Builds an object from a store row. If it is undecodable, the object's methods throw, so that no list hides it.
   * A row in another form than this server's is converted when the object is first used.
   */
  read(key: ObjectKey, value: Uint8Array, revision: number): StoredObject {
    try {
      const plain = this.#transformer?.fromStorage(storeKey(this.resource, key), value);
      const content = this.#bytesOf(plain?.value ?? value, revision);
      const object = new StoredObject(this, key, revision, content);
      object.isStale = plain?.stale === true || this.#isInFormerVersion(content) ? always : plain?.isStaleNow;
      return object;
    } catch (error) {
      return new StoredObject(this, key, revision, this.#corrupt(key, error));
    }
  }

  convert(key: ObjectKey, { value }: ForeignValue, revision: number): EncodedBytes | StorageError {
    try {
      return this.#readStored(value, revision);
    } catch (error) {
      return this.#corrupt(key, error);
    }
  }

  /** @returns undefined if the row is not worth another thread */
  convertElsewhere({ value }: ForeignValue, revision: number): Promise<EncodedBytes> | undefined {
    const isLarge =
      value.length >= convertedAheadBytesMin && this.resource.custom === undefined && isProtobufRow(value);
    return isLarge ? this.#convertElsewhere?.(this.resource, value, revision) : undefined;
  }

  #bytesOf(value: Uint8Array, revision: number): EncodedBytes | ForeignValue {
    return isOwnForm(value, this.#head) ? this.#readStored(value, revision) : new ForeignValue(value);
  }

  /** A built-in object is converted when it is read, so only its row shows this. A custom resource keeps its version. */
  #isInFormerVersion(content: EncodedBytes | ForeignValue): boolean {
    if (!(content instanceof ForeignValue) || this.resource.custom !== undefined) return false;
    return !namesVersion(content.value, apiVersionOf(this.resource));
  }

  #readStored(value: Uint8Array, revision: number): EncodedBytes {
    return readStored({
      resource: this.resource,
      head: this.#head,
      value,
      revision,
      decodeForeign: this.#decodeForeign,
    });
  }

  /** Encrypts a value if the resource is configured for it. */
  toStorage(key: ObjectKey, value: Uint8Array): Uint8Array {
    try {
      return this.#transformer?.toStorage(storeKey(this.resource, key), value) ?? value;
    } catch (cause) {
      throw cause instanceof KmsError
        ? new StorageError({ code: "unavailable", message: cause.message }, { cause })
        : cause;
    }
  }

  /** Builds an object that is not stored. */
  encode(key: ObjectKey, object: JsonObject | PreparedObject, revision: number): StoredObject {
    if (!(object instanceof PreparedObject))
      return new StoredObject(this, key, revision, encodeVersion(this.resource, object, revision));
    const [value = new Uint8Array()] = object.values;
    return new StoredObject(
      this,
      key,
      revision,
      readStored({ resource: this.resource, head: this.#head, value, revision, decodeForeign: undefined }),
    );
  }

  decode(holder: StoredObject, bytes: Uint8Array): JsonObject {
    try {
      const object = parseObject(bytes);
      this.#decoded.add(holder);
      return object;
    } catch (error) {
      throw this.#corrupt(holder, error);
    }
  }

  *decodeInStages(holder: StoredObject, bytes: Uint8Array): Stages<JsonObject> {
    try {
      return (yield* parseInStages(bytes)) as JsonObject;
    } catch (error) {
      throw this.#corrupt(holder, error);
    }
  }

  keepDecoded(holder: StoredObject): void {
    this.#decoded.add(holder);
  }

  forgetDecoded(holder: StoredObject): void {
    this.#decoded.remove(holder);
  }

  messageOf(key: ObjectKey, { bytes }: EncodedBytes): KeptMessage & { readonly bytes: Uint8Array } {
    try {
      return this.#messages.keep(this.#messageOf(this.resource, bytes));
    } catch (error) {
      throw this.#corrupt(key, error);
    }
  }

  labelsOf(key: ObjectKey, encoded: EncodedBytes): SelectorValues {
    try {
      const json = labelsJson(encoded);
      return json === undefined ? noValues : this.#labels.of(utf8TextStrict(json));
    } catch (error) {
      throw this.#corrupt(key, error);
    }
  }

  /** An object whose selector fields cannot be extracted counts as corrupt, like one with malformed JSON. */
  fieldsOf(key: ObjectKey, object: JsonObject | Uint8Array): SelectorValues {
    try {
      return this.#fieldsOf(this.resource, object instanceof Uint8Array ? this.#selectable(object) : object);
    } catch (error) {
      throw this.#corrupt(key, error);
    }
  }

  #selectable(json: Uint8Array): JsonObject {
    const { custom, kind } = this.resource;
    if (custom !== undefined) return selectableOutline(json, custom.indexedFields);
    // A slice's `spec.pool.name` lies outside the outline.
    return parseObject(kind === "ResourceSlice" ? json : outlineOf(json));
  }

  #corrupt(key: ObjectKey, cause: unknown): StorageError {
    const text = storeKey(this.resource, key);
    const message = `the object stored at ${text} can't be read: ${cause instanceof Error ? cause.message : String(cause)}`;
    return new StorageError({ code: "corrupt", key: text, message }, { cause });
  }
}

/** A row that has not been converted yet. It keeps its whole page of rows in memory, which is cheaper than a copy of each. */
class ForeignValue {
  readonly value: Uint8Array;

  constructor(value: Uint8Array) {
    this.value = value;
  }
}

export class StoredObject implements EncodedObject {
  readonly namespace: string;
  readonly name: string;
  readonly modRevision: number;
  /** About `sizeBytes`, but known without converting a row in another form. */
  readonly rowBytes: number;
  /** Whether this is the current version in a watch cache. `OrderedObjects` sets it. */
  isCurrent = false;
  /** Whether the row has an older encryption key or version, so that even an unchanged update must rewrite it. */
  isStale: (() => boolean) | undefined;
  readonly #form: ResourceForm;
  #content: EncodedBytes | ForeignValue | StorageError;
  #decoded: JsonObject | undefined;
  #message: KeptMessage | undefined;
  #messageBytes = 0;
  #labels: SelectorValues | undefined;
  #fields: SelectorValues | undefined;

  constructor(
    form: ResourceForm,
    key: ObjectKey,
    modRevision: number,
    content: EncodedBytes | ForeignValue | StorageError,
  ) {
    this.#form = form;
    this.namespace = key.namespace;
    this.name = key.name;
    this.modRevision = modRevision;
    this.rowBytes = rowBytesOf(content);
    this.#content = content;
  }

  get #encoded(): EncodedBytes | StorageError {
    if (this.#content instanceof ForeignValue)
      this.#content = this.#form.convert(this, this.#content, this.modRevision);
    return this.#content;
  }

  /**
   * Converts a large protobuf row on another thread. If that fails, the first use converts it here and reports any error.
   * @returns undefined if there is nothing to wait for; the promise never rejects
   */
  convertAhead(): Promise<void> | undefined {
    if (!(this.#content instanceof ForeignValue)) return undefined;
    return this.#form.convertElsewhere(this.#content, this.modRevision)?.then(
      (encoded) => {
        if (this.#content instanceof ForeignValue) this.#content = encoded;
      },
      () => undefined,
    );
  }

  /** Whether the row has not been converted yet. */
  get isForeign(): boolean {
    return this.#content instanceof ForeignValue;
  }

  get sizeBytes(): number {
    return this.#encoded instanceof StorageError ? 0 : this.#encoded.bytes.length;
  }

  json(): Uint8Array {
    return this.#bytes().bytes;
  }

  itemTail(): Uint8Array {
    const { bytes, tailOffset } = this.#bytes();
    return bytes.subarray(tailOffset);
  }

  message(): Uint8Array {
    const kept = this.#message?.bytes;
    if (kept !== undefined) return kept;
    const made = this.#form.messageOf(this, this.#bytes());
    this.#message = made;
    this.#messageBytes = made.bytes.length;
    return made.bytes;
  }

  messageBytes(): number {
    return this.#messageBytes || this.message().length;
  }

  object(): JsonObject {
    this.#decoded ??= this.#form.decode(this, this.#bytes().bytes);
    return this.#decoded;
  }

  *objectInStages(): Stages<JsonObject> {
    if (this.#decoded !== undefined || this.sizeBytes <= jsonSliceBytes) return this.object();
    return this.#keep(yield* this.#form.decodeInStages(this, this.#bytes().bytes));
  }

  /** Another caller may have decoded the object meanwhile. */
  #keep(object: JsonObject): JsonObject {
    if (this.#decoded !== undefined) return this.#decoded;
    this.#form.keepDecoded(this);
    this.#decoded = object;
    return object;
  }

  /** Parses long labels ahead of `labels`. */
  *prepareLabels(): Stages<void> {
    if (this.#labels !== undefined || this.sizeBytes <= jsonSliceBytes) return;
    try {
      const json = labelsJson(this.#bytes());
      if (json !== undefined && json.length > jsonSliceBytes) this.#labels = valuesOf(yield* parseInStages(json));
    } catch {
      // The error is thrown again when a caller requests them.
    }
  }

  labels(): SelectorValues {
    this.#labels ??= this.#form.labelsOf(this, this.#bytes());
    return this.#labels;
  }

  /** Whether the selection can be evaluated, and a selected object sent, without decoding. */
  knowsValuesOf({ labelSelector, fieldSelector }: Selection): boolean {
    const needsLabels = labelSelector !== undefined && labelSelector.matchesEverything !== true;
    const needsFields = fieldSelector !== undefined && fieldSelector.matchesEverything !== true;
    if (needsFields && (fieldSelector.exactly("metadata.name") ?? this.name) !== this.name) return true;
    if (this.#content instanceof ForeignValue) return false;
    return !(needsLabels && this.#labels === undefined) && !(needsFields && this.#fields === undefined);
  }

  fields(): SelectorValues {
    this.#fields ??= this.#form.fieldsOf(this, this.#decoded ?? this.#bytes().bytes);
    return this.#fields;
  }

  /** Extracts the labels and fields ahead of time, instead of all at once in the first list with a selector. */
  prepare(): void {
    if (this.#encoded instanceof StorageError) return;
    try {
      this.fields();
      this.labels();
    } catch {
      // The error is thrown again when a caller requests them.
    }
  }

  /** Returns the same state with another revision, as a delete reports it. */
  at(revision: number): StoredObject {
    const encoded = this.#encoded;
    const moved = encoded instanceof StorageError ? encoded : withRevision(encoded, this.modRevision, revision);
    const object = new StoredObject(this.#form, this, revision, moved);
    object.#labels = this.#labels;
    object.#fields = this.#fields;
    return object;
  }

  /** Call it when the version has left its watch cache. */
  retire(): void {
    this.isCurrent = false;
    if (this.#decoded !== undefined) this.#form.forgetDecoded(this);
  }

  dropDecoded(): void {
    this.#decoded = undefined;
  }

  toString(): string {
    return this.#encoded instanceof StorageError ? this.#encoded.message : utf8Text(this.#encoded.bytes);
  }

  #bytes(): EncodedBytes {
    if (this.#encoded instanceof StorageError) throw this.#encoded;
    return this.#encoded;
  }
}

/** `item.object()`, in slices if the object is large and has not been decoded. */
export function* objectInStages(item: EncodedObject): Stages<JsonObject> {
  return item instanceof StoredObject ? yield* item.objectInStages() : item.object();
}

/** Interns label sets by their JSON, so that the pods of one ReplicaSet share one object. */
class SharedLabels {
  readonly #byText = new Map<string, SelectorValues>();

  of(text: string): SelectorValues {
    const known = this.#byText.get(text);
    if (known !== undefined) return known;
    if (this.#byText.size >= sharedLabelsMax) this.#byText.clear();
    const labels = valuesOf(JSON.parse(text) as JsonValue);
    if (text.length <= sharedLabelsLengthMax) this.#byText.set(text, labels);
    return labels;
  }
}

function rowBytesOf(content: EncodedBytes | ForeignValue | StorageError): number {
  if (content instanceof StorageError) return 0;
  return content instanceof ForeignValue ? content.value.length : content.bytes.length;
}

const always = (): boolean => true;
const noValues: SelectorValues = Object.freeze({});

function valuesOf(labels: JsonValue): SelectorValues {
  if (labels === null || typeof labels !== "object" || Array.isArray(labels)) return noValues;
  return labels as SelectorValues;
}

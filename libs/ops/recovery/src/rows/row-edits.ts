// Changes that a restore makes to single rows. The rows of interest are collected while the snapshot is validated.
import { exactJson, type JsonObject } from "@triarch/apimachinery";
import { assertDefined, utf8 } from "@triarch/base";
import { BlockingSeeds, transformerFor, type EncryptionConfiguration } from "@triarch/encryption";
import type { RowReview } from "@triarch/etcd-server";
import { resourceOfKey, RowDecoder } from "./stored-objects.ts";

export interface RowEditor {
  /** Of the keys that it reads. */
  readonly prefixes: readonly string[];
  /** @returns lines for the operator */
  edit(rows: EditableRows): readonly string[];
}

export class EditableRows {
  /** Undefined omits the key. */
  readonly changes = new Map<string, Uint8Array | undefined>();
  readonly #values: ReadonlyMap<string, Uint8Array>;
  readonly #encryption: EncryptionConfiguration | undefined;
  readonly #decoder: RowDecoder;
  readonly #seeds = new BlockingSeeds();

  constructor(values: ReadonlyMap<string, Uint8Array>, encryption: EncryptionConfiguration | undefined) {
    this.#values = values;
    this.#encryption = encryption;
    this.#decoder = new RowDecoder(encryption);
  }

  /** As in the snapshot, like `objects` and `object`. */
  keys(prefix: string): string[] {
    return [...this.#values.keys()].filter((key) => key.startsWith(prefix)).sort();
  }

  /** The stored bytes of a row that is no object. */
  value(key: string): Uint8Array | undefined {
    return this.#values.get(key);
  }

  /** Leaves out those that cannot be decoded. */
  *objects(prefix: string): Generator<[key: string, object: JsonObject]> {
    for (const key of this.keys(prefix)) {
      const object = this.object(key);
      if (object !== undefined) yield [key, object];
    }
  }

  /** @returns undefined also if it cannot be decoded */
  object(key: string): JsonObject | undefined {
    return this.#decode(key, this.#values.get(key));
  }

  /** Unlike `objects`, with the changes that were made so far. */
  *editedObjects(prefix: string): Generator<[key: string, object: JsonObject]> {
    const keys = new Set([...this.keys(prefix), ...this.changes.keys().filter((key) => key.startsWith(prefix))]);
    for (const key of [...keys].sort()) {
      const object = this.#decode(key, (this.changes.has(key) ? this.changes : this.#values).get(key));
      if (object !== undefined) yield [key, object];
    }
  }

  #decode(key: string, value: Uint8Array | undefined): JsonObject | undefined {
    const resource = resourceOfKey(key);
    const object = resource && value && this.#decoder.tryDecode(resource, key, value);
    return typeof object === "object" ? object : undefined;
  }

  omit(key: string): void {
    this.changes.set(key, undefined);
  }

  put(key: string, value: Uint8Array): void {
    this.changes.set(key, value);
  }

  putObject(key: string, object: object): void {
    const resource = assertDefined(resourceOfKey(key), "the API serves the key");
    this.put(key, transformerFor(this.#encryption, resource, this.#seeds).toStorage(key, utf8(exactJson(object))));
  }
}

/** Runs the editors once `review` has accepted the snapshot. */
export class EditingReview implements RowReview {
  readonly report: string[] = [];
  readonly #review: RowReview;
  readonly #editors: readonly RowEditor[];
  readonly #prefixes: readonly string[];
  readonly #values = new Map<string, Uint8Array>();
  readonly #rows: EditableRows;

  /** @param earlier changes that the editors see as part of the snapshot. Undefined omits the key. */
  constructor(
    review: RowReview,
    editors: readonly RowEditor[],
    encryption: EncryptionConfiguration | undefined,
    earlier: ReadonlyMap<string, JsonObject | undefined> = new Map(),
  ) {
    this.#review = review;
    this.#editors = editors;
    this.#prefixes = editors.flatMap(({ prefixes }) => prefixes);
    this.#rows = new EditableRows(this.#values, encryption);
    for (const [key, object] of earlier) {
      if (object === undefined) this.#rows.omit(key);
      else this.#rows.putObject(key, object);
    }
  }

  readonly visit = (key: string, value: Uint8Array | undefined): void => {
    this.#review.visit(key, value);
    this.#collect(key, value);
  };

  #collect(key: string, value: Uint8Array | undefined): void {
    if (!this.#prefixes.some((prefix) => key.startsWith(prefix))) return;
    if (value === undefined) this.#values.delete(key);
    else this.#values.set(key, new Uint8Array(value));
  }

  async finish(): Promise<ReadonlySet<string>> {
    const omitted = await this.#review.finish();
    for (const [key, value] of this.#rows.changes) this.#collect(key, value);
    for (const editor of this.#editors) this.report.push(...editor.edit(this.#rows));
    return new Set([...omitted, ...this.#rows.changes.keys()]);
  }

  replacements(): ReadonlyMap<string, Uint8Array> {
    const values = new Map<string, Uint8Array>();
    for (const [key, value] of this.#rows.changes) if (value !== undefined) values.set(key, value);
    return values;
  }
}

// One version of a custom resource, compiled from its definition into the same forms that built-in kinds use.
import type { ApplyMap } from "./apply-schema.ts";
import type { JsonObject, MutableObject, WebhookConversion } from "@triarch/apimachinery";
import type { KindStrategy } from "./strategy.ts";
import type { StructureResult } from "./structure-result.ts";
import type { KindTable } from "./kind-table.ts";
import type { ResourceInfo } from "./resource-info.ts";

/** The webhook that converts between the versions of a definition. */
export interface CustomConversion {
  readonly clientConfig: ConversionClientConfig;
  readonly reviewVersions: readonly string[];
  /** The webhook's conversions of stored objects to this version as JSON, keyed by UID and resource version. */
  readonly converted?: ReadonlyMap<string, Uint8Array>;
}

type ConversionClientConfig = NonNullable<NonNullable<WebhookConversion["clientConfig"]>>;

export interface CustomType {
  /** The CustomResourceDefinition that this type was built from. */
  readonly definition: JsonObject;
  /** Absent if conversion changes only the apiVersion. */
  readonly conversion?: CustomConversion;
  /**
   * The served versions of the same definition that need no conversion webhook. An admission rule for one of them
   * matches all of them.
   */
  readonly equivalents: () => readonly ResourceInfo[];
  /** The selectable fields of all versions, such as `.spec.color`. If they change, the objects must be reindexed. */
  readonly indexedFields: readonly string[];
  /** The deprecation warning for clients of this version. */
  readonly deprecation?: string;
  /** The version in which objects are stored. */
  readonly storageVersion: string;
  /** The definition's schema for this version, for OpenAPI. */
  readonly schema: JsonObject;
  /** Prunes unknown fields, and returns the document with its findings. Cost: O(document) */
  read(document: JsonObject): StructureResult;
  /** Changes the object in place. */
  applyDefaults(object: MutableObject): void;
  /** Prunes and defaults a stored object with the schema of the version that it is stored in. Cost: O(object) */
  readStored(object: JsonObject): JsonObject;
  readonly applyType: ApplyMap;
  readonly strategy: KindStrategy;
  readonly table: KindTable;
  /** The path of the replicas field. Absent without the scale subresource. */
  readonly replicasPath?: readonly string[];
}

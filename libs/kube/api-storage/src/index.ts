export { watchBufferEventsMax } from "./client-watch.ts";
export { StorageError } from "./errors.ts";
export type { StorageFailure } from "./errors.ts";
export { storeKey } from "./keys.ts";
export { openResourceStore } from "./resource-store.ts";
export type { ResourceStoreOptions } from "./resource-store.ts";
export {
  type ConvertElsewhere,
  type EncodedBytes,
  metadataJson,
  parseMetadata,
  readForeign,
  selectableOutline,
  uidOf,
} from "./stored-form.ts";
export { parseInStages } from "./staged-json.ts";
export { objectInStages } from "./stored-object.ts";
export type * from "./types.ts";
export { followResource, type ResourceFollower } from "./follow-resource.ts";
export { isCorruptRow, isReadable } from "./readable.ts";
export { isSameObject, PreparedObject, storedValues, type EncodeForeign } from "./stored-values.ts";
export { type Brief, briefsWithout } from "./json-brief.ts";

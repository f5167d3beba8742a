export { checkKeys, checkRevisions } from "./check-keys.ts";
export type { KeyOperation, KeysVerdict } from "./check-keys.ts";
export { checkHistory } from "./checker.ts";
export type { Model, Operation } from "./history.ts";
export { keyModel } from "./key-value-model.ts";
export type { KeyInput, KeyOutput, KeyVersion } from "./key-value-model.ts";
export { overlapOf } from "./overlap.ts";
export { watchGuarantees } from "./watch-guarantees.ts";
export type { SeenEvent, SeenResponse, WatchTrace } from "./watch-guarantees.ts";

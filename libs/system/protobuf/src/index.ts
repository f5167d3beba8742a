export { DecodeError } from "./decode-error.ts";
export * as field from "./fields.ts";
export type { JsonValue } from "./json.ts";
export { defineMessage, encodeField, message, nestingDepthMax } from "./message.ts";
export type { Init, MessageType, Value } from "./message.ts";
export { withinMessageLimit } from "./message-limit.ts";

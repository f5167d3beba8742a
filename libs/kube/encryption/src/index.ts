export { combineConfigurations, parseEncryptionConfiguration } from "./configuration.ts";
export type { EncryptionConfiguration, EncryptionKey } from "./configuration.ts";
export { decryptValue, encryptionOf, transformerFor } from "./transformer.ts";
export type { Transformer } from "./transformer.ts";

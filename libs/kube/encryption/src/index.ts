export { combineConfigurations, kmsProviders, parseEncryptionConfiguration } from "./configuration.ts";
export type { EncryptionConfiguration, KmsProvider } from "./configuration.ts";
export { decryptValue, encryptionOf, transformerFor } from "./transformer.ts";
export type { Transformer } from "./transformer.ts";
export { BlockingSeeds } from "./kms/blocking-seeds.ts";
export { KmsError, parseEnvelope, type KmsSeeds } from "./kms/envelope.ts";
export { kmsMethods, newSeed } from "./kms/plugin-client.ts";
export { PluginSeeds } from "./kms/plugin-seeds.ts";

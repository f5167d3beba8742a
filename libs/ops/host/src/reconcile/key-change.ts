// During a rollout, and after a rollback, servers with the old and the new encryption configuration share one store.
import { utf8 } from "@triarch/base";
import {
  kmsProviders,
  newSeed,
  parseEncryptionConfiguration,
  transformerFor,
  type EncryptionConfiguration,
  type KmsSeeds,
} from "@triarch/encryption";
import type { SharedFiles } from "@triarch/host-files";
import { typedSettings, type SharedSettings } from "@triarch/plans";
import { messageOf, usageError } from "@triarch/reporting";

const secret = new Uint8Array(32);
/** Two KMS providers of one name count as the same. The command may run on a machine without the plugin. */
const sameSeeds: KmsSeeds = {
  forWriting: () => ({ secret, wrapped: { keyId: "", ciphertext: secret, annotations: [] } }),
  unwrapped: () => secret,
  keyId: () => undefined,
};

/** A server is ready without its plugins, so a trial of the settings would not find out. @throws OperationError "usage" */
export async function requireNewKmsPlugins(
  change: { readonly from: SharedSettings; readonly to: SharedSettings },
  files: Pick<SharedFiles, "read">,
): Promise<void> {
  const known = kmsProviders(await configurationOf(change.from, files)).map(({ endpoint }) => endpoint);
  const wanted = await configurationOf(change.to, files);
  const writing = wanted?.rules.map(({ keys }) => keys[0]) ?? [];
  for (const provider of kmsProviders(wanted)) {
    if (known.includes(provider.endpoint) && !writing.includes(provider)) continue;
    await newSeed(provider).catch((error: unknown) => {
      throw usageError(messageOf(error), "start the plugin on every server first");
    });
  }
}

/** @throws OperationError "usage" unless each configuration reads what the other writes */
export async function requireSafeKeyChange(
  change: { readonly from: SharedSettings; readonly to: SharedSettings },
  files: Pick<SharedFiles, "read">,
): Promise<void> {
  const [from, to] = await Promise.all([configurationOf(change.from, files), configurationOf(change.to, files)]);
  const patterns = [from, to].flatMap((configuration) => configuration?.rules.flatMap((rule) => rule.resources) ?? []);
  for (const pattern of patterns) {
    const remedy = "add a key in second place first, and move it to first place in a second change";
    if (!canRead(from, to, pattern))
      throw usageError(`servers that have not changed yet could not read new ${nameOf(pattern)}`, remedy);
    if (!canRead(to, from, pattern))
      throw usageError(`the new configuration cannot read existing ${nameOf(pattern)}`, remedy);
  }
}

async function configurationOf(settings: SharedSettings, files: Pick<SharedFiles, "read">) {
  const content = await files.read(typedSettings(settings).encryptionProviderConfig ?? "");
  try {
    return content && parseEncryptionConfiguration(content, "encryption-provider-config");
  } catch (error) {
    throw usageError(messageOf(error), "correct the file");
  }
}

function canRead(
  reader: EncryptionConfiguration | undefined,
  writer: EncryptionConfiguration | undefined,
  pattern: string,
): boolean {
  const dot = pattern.indexOf(".");
  const resource = { resource: pattern.slice(0, dot), group: pattern.slice(dot + 1) };
  try {
    transformerFor(reader, resource, sameSeeds).fromStorage(
      "key",
      transformerFor(writer, resource, sameSeeds).toStorage("key", utf8("{}")),
    );
    return true;
  } catch {
    return false;
  }
}

function nameOf(pattern: string): string {
  return pattern.replace(/\.$/, "");
}

// Encryption in the age format (https://age-encryption.org/v1). Key files are those of `age-keygen`.
import type { Platform, WithPlatform } from "@triarch/platform";
import { BackupError, explaining } from "./errors.ts";
import type { Chunks } from "./files.ts";
import { readKeyText } from "./key-file.ts";
import { identitiesIn } from "./key-text.ts";

/** A new key: the content of its file, and its public half. */
export async function generateAgeKey(): Promise<{ readonly content: string; readonly recipient: string }> {
  const age = await import("age-encryption");
  const identity = await age.generateX25519Identity();
  const recipient = await age.identityToRecipient(identity);
  return { content: `# public key: ${recipient}\n${identity}\n`, recipient };
}

/** The public keys of the identities in a key file. */
export async function recipientsOf(keyFile: string, { platform }: WithPlatform): Promise<string[]> {
  const { identityToRecipient } = await import("age-encryption");
  const identities = await readIdentities(platform, keyFile);
  return Promise.all(identities.map(identityToRecipient)).catch(() => {
    // The library's message would quote the secret key.
    throw new BackupError(`the age key in ${keyFile} is damaged`);
  });
}

/** Validates the recipients. @returns a function that encrypts a stream so that each of them can decrypt it */
export async function ageEncrypter(recipients: readonly string[]): Promise<(chunks: Chunks) => Chunks> {
  if (recipients.length === 0) throw new BackupError("encryption needs at least one recipient");
  const encrypter = new (await import("age-encryption")).Encrypter();
  try {
    for (const recipient of recipients) encrypter.addRecipient(recipient);
  } catch {
    throw new BackupError("a recipient is not a valid age public key (age1...)");
  }
  return async function* (chunks) {
    yield* await encrypter.encrypt(ReadableStream.from(chunks));
  };
}

/** @throws BackupError for a wrong key; the stream fails if the content was altered or truncated */
export async function ageDecrypted(platform: Platform, chunks: Chunks, keyFile: string): Promise<Chunks> {
  const { decrypter, failure } = await decrypterOf(platform, keyFile);
  return explaining(failure, () => decrypter.decrypt(ReadableStream.from(chunks)));
}

/** Reads the key once. @returns a function that decrypts small files, and throws BackupError */
export async function ageDecrypter(
  keyFile: string,
  { platform }: WithPlatform,
): Promise<(content: Uint8Array) => Promise<Uint8Array>> {
  const { decrypter, failure } = await decrypterOf(platform, keyFile);
  return (content) => explaining(failure, () => decrypter.decrypt(content));
}

async function decrypterOf(platform: Platform, keyFile: string) {
  const recipients = await recipientsOf(keyFile, { platform });
  const decrypter = new (await import("age-encryption")).Decrypter();
  for (const identity of await readIdentities(platform, keyFile)) decrypter.addIdentity(identity);
  return { decrypter, failure: `the key in ${keyFile} (${recipients.join(", ")}) does not decrypt it` };
}

/** The private keys in a key file. @throws BackupError if it has none */
export async function readIdentities(platform: Platform, keyFile: string): Promise<string[]> {
  const identities = identitiesIn(await explaining("cannot read the key file", () => readKeyText(platform, keyFile)));
  if (identities.length > 0) return identities;
  throw new BackupError(
    `${keyFile} has no AGE-SECRET-KEY line; \`triarch snapshot keygen\` and age-keygen write such files`,
  );
}

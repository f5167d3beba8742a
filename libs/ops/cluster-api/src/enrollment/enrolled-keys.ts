// server-keys.json: this server's own X25519 key, and the public key that each other member presented first. No CA
// certifies them, so the holder of a CA's key cannot pose as a member. They are in no backup and in no join response.
import { createPublicKey, generateKeyPairSync } from "node:crypto";
import { join } from "node:path";
import { OperationError } from "@triarch/reporting";
import { readOptionalFile, writePrivateFile } from "@triarch/pki";
import type { Platform } from "@triarch/platform";

export interface EnrolledKeys {
  readonly formatVersion: 1;
  readonly privateKeyPem: string;
  readonly publicKey: string;
  /** By `STORE/MEMBER`. An entry never changes: a server with another key must join as another member. */
  readonly members: Readonly<Record<string, string>>;
}

const fileIn = (root: string): string => join(root, "server-keys.json");

export function newEnrolledKeys(): EnrolledKeys {
  const privateKeyPem = generateKeyPairSync("x25519").privateKey.export({ type: "pkcs8", format: "pem" });
  return { formatVersion: 1, privateKeyPem, publicKey: publicKeyOf(privateKeyPem), members: {} };
}

/** @throws OperationError "unknownFormat" */
export async function readEnrolledKeys(platform: Platform, root: string): Promise<EnrolledKeys | undefined> {
  const content = await readOptionalFile(fileIn(root), { platform });
  if (content === undefined) return undefined;
  try {
    const keys = JSON.parse(content) as EnrolledKeys;
    const hasMembers = Object.values(keys.members).every((key) => typeof key === "string");
    if (keys.formatVersion === 1 && hasMembers && keys.publicKey === publicKeyOf(keys.privateKeyPem)) return keys;
  } catch {
    // The parser's message would quote the key.
  }
  throw new OperationError("unknownFormat", `${fileIn(root)} is damaged or has an unknown format version`, {
    remedy: "delete it; if there are other servers, remove this one's member and start it with --rejoin",
  });
}

export function writeEnrolledKeys(platform: Platform, root: string, keys: EnrolledKeys): Promise<void> {
  return writePrivateFile(fileIn(root), JSON.stringify(keys), { platform });
}

/** A removed server returns with a new key, so that an old copy of its disk does not return with it. */
export function discardEnrolledKeys(platform: Platform, root: string): Promise<void> {
  return platform.files.rm(fileIn(root), { force: true });
}

function publicKeyOf(privateKeyPem: string): string {
  return createPublicKey(privateKeyPem).export({ format: "jwk" }).x ?? "";
}

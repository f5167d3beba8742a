// A keyring on its way between two servers: AES-GCM under the secret that their enrolled keys share. Only those two can
// write or read it, whatever certificate the other end of the connection has. A replay is harmless, since keyrings merge.
import {
  createCipheriv,
  createDecipheriv,
  createPrivateKey,
  createPublicKey,
  diffieHellman,
  hkdfSync,
} from "node:crypto";
import type { EnrolledKeys } from "@triarch/cluster-api";
import { parseKeyring } from "@triarch/host-files";
import type { Keyring } from "@triarch/plans";
import type { Platform } from "@triarch/platform";

const nonceBytes = 12;
const tagBytes = 16;

export function sealKeyring(platform: Platform, keyring: Keyring, own: EnrolledKeys, recipient: string): string {
  const nonce = platform.random.bytes(nonceBytes);
  const cipher = createCipheriv("aes-256-gcm", keyFor(own, { peer: recipient, sender: own.publicKey }), nonce);
  const encrypted = Buffer.concat([cipher.update(JSON.stringify(keyring)), cipher.final()]);
  return Buffer.concat([nonce, encrypted, cipher.getAuthTag()]).toString("base64");
}

/** @returns undefined unless `sender` has sealed it for this server */
export function openKeyring(sealed: unknown, own: EnrolledKeys, sender: string): Keyring | undefined {
  if (typeof sealed !== "string") return undefined;
  const bytes = Buffer.from(sealed, "base64");
  let content: Buffer;
  try {
    const key = keyFor(own, { peer: sender, sender });
    const decipher = createDecipheriv("aes-256-gcm", key, bytes.subarray(0, nonceBytes), { authTagLength: tagBytes });
    decipher.setAuthTag(bytes.subarray(-tagBytes));
    content = Buffer.concat([decipher.update(bytes.subarray(nonceBytes, -tagBytes)), decipher.final()]);
  } catch {
    return undefined;
  }
  return parseKeyring(content.toString(), "the keyring");
}

/** Each direction has its own key, so a message that is sent back to its sender proves nothing. */
function keyFor(own: EnrolledKeys, { peer, sender }: { readonly peer: string; readonly sender: string }): Buffer {
  const publicKey = createPublicKey({ format: "jwk", key: { kty: "OKP", crv: "X25519", x: peer } });
  const secret = diffieHellman({ privateKey: createPrivateKey(own.privateKeyPem), publicKey });
  return Buffer.from(hkdfSync("sha256", secret, "", `triarch keyring from ${sender}`, 32));
}

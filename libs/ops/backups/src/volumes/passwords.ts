// The password of a repository, and the name of the set of keys that it is encrypted for. No effects.
import { createHmac, hash } from "node:crypto";
import type { Keys } from "./orders.ts";

/** @returns undefined if the keyring has none of the named keys */
export function derivedPassword(
  { volumeKeys }: Pick<Keys, "volumeKeys">,
  keyNames: readonly string[],
  { clusterId, repository }: Readonly<Record<"clusterId" | "repository", string>>,
): string | undefined {
  const key = volumeKeys.find(({ name }) => keyNames.includes(name));
  return (
    key && createHmac("sha256", Buffer.from(key.secret, "base64")).update(`${clusterId}/${repository}`).digest("hex")
  );
}

export function recipientsDigest({ recipients, isPlain }: Keys): string {
  return hash("sha256", JSON.stringify([recipients.toSorted(), isPlain])).slice(0, 16);
}

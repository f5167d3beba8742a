// The file of revoked serial numbers, which every port of this machine follows.
import { hash } from "node:crypto";
import { join } from "node:path";
import { writeIfChanged } from "@triarch/host-files";
import { readOptionalFile, revokedFileBeside } from "@triarch/pki";
import type { Platform } from "@triarch/platform";

const fileIn = (pki: string): string => revokedFileBeside(join(pki, "ca.crt"));

export async function readRevoked(platform: Platform, pki: string): Promise<readonly string[]> {
  return (await readOptionalFile(fileIn(pki), { platform }))?.match(/\S+/g) ?? [];
}

export function writeRevoked(platform: Platform, pki: string, serials: readonly string[]): Promise<void> {
  return writeIfChanged(fileIn(pki), serials.map((serial) => `${serial}\n`).join(""), { platform });
}

export function revokedDigest(serials: readonly string[]): string {
  return hash("sha256", serials.join());
}

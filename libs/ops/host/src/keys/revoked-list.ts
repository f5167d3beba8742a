// The file of revoked serial numbers, which every port of this machine follows.
import { hash } from "node:crypto";
import { join } from "node:path";
import { writeIfChanged } from "@triarch/host-files";
import { readOptionalFile, revokedFileBeside } from "@triarch/pki";

const fileIn = (pki: string): string => revokedFileBeside(join(pki, "ca.crt"));

export async function readRevoked(pki: string): Promise<readonly string[]> {
  return (await readOptionalFile(fileIn(pki)))?.match(/\S+/g) ?? [];
}

export function writeRevoked(pki: string, serials: readonly string[]): Promise<void> {
  return writeIfChanged(fileIn(pki), serials.map((serial) => `${serial}\n`).join(""));
}

export function revokedDigest(serials: readonly string[]): string {
  return hash("sha256", serials.join());
}

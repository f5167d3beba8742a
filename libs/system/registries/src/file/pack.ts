// The form in which hosts store and exchange the setting: one JSON file that needs no other.
import { scryptSync } from "node:crypto";
import { dirname, resolve } from "node:path";
import { readUserFile, requireSize } from "@triarch/config-file";
import type { Platform } from "@triarch/platform";
import type { Registries } from "./registries.ts";

/** That of every file which hosts share. */
const fileBytesMax = 256 * 1024;
const prefix = '{"kind":"PrivateRegistries","formatVersion":1,';

/**
 * Equal settings give equal bytes, and a packed file is returned as it is.
 * @param file where `content` is from. Relative paths in it begin at its folder.
 * @throws ConfigFileError
 */
export async function packRegistries(platform: Platform, file: string, content: Uint8Array): Promise<Uint8Array> {
  requireSize(file, content.length, fileBytesMax);
  if (unpackRegistries(content) !== undefined) return content;
  const { parseRegistries } = await import("./parse.ts");
  const read = (path: string): Promise<Uint8Array> => readUserFile(resolve(dirname(file), path), { platform });
  const registries = JSON.stringify(await parseRegistries(content, file, read));
  // The file's digest is in the Cluster object. This field makes each guess of a password against it cost a scrypt.
  const stretch = scryptSync(registries, prefix, 16).toString("hex");
  return Buffer.from(`${prefix}"stretch":"${stretch}","registries":${registries}}`);
}

/** @returns undefined unless `packRegistries` wrote the content */
export function unpackRegistries(content: Uint8Array): Registries | undefined {
  const text = Buffer.from(content).toString();
  if (!text.startsWith(prefix)) return undefined;
  try {
    const { registries } = JSON.parse(text) as { readonly registries: Registries };
    return Array.isArray(registries.mirrors) && Array.isArray(registries.configs) ? registries : undefined;
  } catch {
    return undefined;
  }
}

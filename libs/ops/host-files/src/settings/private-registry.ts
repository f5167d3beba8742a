// The setting private-registry names a registries.yaml, which names further files. Hosts keep them packed as one.
import { join } from "node:path";
import { typedSettings, type Settings } from "@triarch/plans";
import { bytesText, messageOf, usageError } from "@triarch/reporting";
import type { Platform } from "@triarch/platform";
import { digestOf, readSettingFile, sharedFileBytesMax, sharedFilePath, SharedFiles } from "./shared-files.ts";

/** @throws OperationError "usage" */
export async function packRegistryFile(platform: Platform, file: string, content: Uint8Array): Promise<Uint8Array> {
  const { packRegistries } = await import("@triarch/registries");
  const packed = await packRegistries(platform, file, content).catch((error: unknown) => {
    throw usageError(`private-registry: ${messageOf(error).replaceAll("\n", "; ")}`, "nothing was changed");
  });
  if (packed.length <= sharedFileBytesMax) return packed;
  throw usageError(
    `private-registry: ${file} and its certificates are larger than ${bytesText(sharedFileBytesMax)}`,
    "name only the registry's own CA, since the system's are trusted too; nothing was changed",
  );
}

export async function isPackedRegistryFile(content: Uint8Array): Promise<boolean> {
  return (await import("@triarch/registries")).unpackRegistries(content) !== undefined;
}

/** Replaces the operator's file by a packed copy in `pki`. @returns the same object if there is none to replace */
export async function withPackedRegistryFile(platform: Platform, settings: Settings, pki: string): Promise<Settings> {
  const { privateRegistry: file } = typedSettings(settings);
  if (file === undefined) return settings;
  const content = await readSettingFile(platform, "private-registry", file);
  if (file.startsWith(join(pki, "/")) && (await isPackedRegistryFile(content))) return settings;
  const packed = await packRegistryFile(platform, file, content);
  const files = new SharedFiles(pki, { platform });
  const digest = digestOf(packed);
  // A restart must not need free space.
  const stored = await files.read(digest);
  if (stored === undefined || digestOf(stored) !== digest) await files.write(packed);
  return { ...settings, "private-registry": sharedFilePath(pki, digest) };
}

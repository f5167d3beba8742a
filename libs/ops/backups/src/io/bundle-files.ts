// The files that make a snapshot a bundle, from which a cluster can be rebuilt without anything else.
import { utf8 } from "@triarch/base";
import type { WithPlatform } from "@triarch/platform";
import type { Attachments } from "./archives.ts";
import { explaining } from "./errors.ts";

/** Contains no key, only paths. */
export interface BundleDescription {
  readonly manifest: object;
  /** The path of each attachment, by its name. A file below `pki/` may be absent. */
  readonly files: Readonly<Record<string, string>>;
}

/** @throws BackupError */
export async function readBundle(
  { manifest, files }: BundleDescription,
  { platform }: WithPlatform,
): Promise<Attachments> {
  const attachments = new Map<string, Uint8Array>();
  for (const [name, path] of Object.entries(files)) {
    const content = await explaining("cannot read a file of the bundle", () =>
      platform.files.readFile(path).catch((error: NodeJS.ErrnoException) => {
        if (error.code !== "ENOENT" || !name.startsWith("pki/")) throw error;
      }),
    );
    if (content !== undefined) attachments.set(name, content);
  }
  return attachments.set("manifest.json", utf8(JSON.stringify(manifest, undefined, 2)));
}

import { dirname } from "node:path";
import type { Platform } from "@triarch/platform";

/** Writes a small JSON file in a member's folder atomically. It is durable when this resolves. */
export async function writeMarkFile(platform: Platform, path: string, content: object): Promise<void> {
  await platform.files.writeFile(`${path}.new`, JSON.stringify(content), { mode: 0o600, flush: true });
  await platform.files.rename(`${path}.new`, path);
  await using folder = await platform.files.open(dirname(path), "r");
  await folder.sync();
}

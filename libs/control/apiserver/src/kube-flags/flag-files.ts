import type { Platform } from "@triarch/platform";
import { readNamed } from "../server/config-source.ts";
import type { KubeFlags } from "./flags.ts";

/** The content of the file that a flag names; undefined without the flag. @throws Error that names the flag */
export async function readFlagFile(platform: Platform, flags: KubeFlags, name: string): Promise<string | undefined> {
  const file = flags.text(name);
  return file === undefined ? undefined : readNamed(platform, file, `--${name}`);
}

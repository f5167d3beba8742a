import { readdirSync } from "node:fs";
import { join } from "node:path";
import type { FuzzTarget } from "./target.ts";

export async function loadTargets(): Promise<readonly FuzzTarget[]> {
  const folder = join(import.meta.dirname, "targets");
  const targets: FuzzTarget[] = [];
  for (const file of readdirSync(folder).sort()) {
    const module = (await import(join(folder, file))) as { readonly targets: readonly FuzzTarget[] };
    targets.push(...module.targets);
  }
  return targets;
}

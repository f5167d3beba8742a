// Replaces the functions of the system's platform that change files, for this process. A change outside the allowed
// directories is recorded and not carried out, so a test of hostile paths is harmless even if the kubelet regresses.
import { existsSync, realpathSync } from "node:fs";
import { basename, dirname, join, resolve } from "node:path";
import { systemPlatform } from "@triarch/platform";

/** The arguments that name a changed file. */
const changedArguments = {
  chmod: [0],
  chown: [0],
  mkdir: [0],
  mkdtemp: [0],
  rename: [0, 1],
  rm: [0],
  rmdir: [0],
  symlink: [1],
  unlink: [0],
  writeFile: [0],
};
const followsLink = ["chmod", "chown", "writeFile"];

export interface FileGuard extends Disposable {
  /** Changes are allowed at and below these paths. */
  allowed: readonly string[];
  readonly violations: string[];
  changes: number;
}

export function guardFiles(): FileGuard {
  const functions = systemPlatform.files as unknown as Record<string, (...args: unknown[]) => Promise<unknown>>;
  const originals = Object.fromEntries(Object.keys(changedArguments).map((name) => [name, functions[name]]));
  const guard: FileGuard = {
    allowed: [],
    violations: [],
    changes: 0,
    [Symbol.dispose]() {
      Object.assign(functions, originals);
    },
  };
  for (const [name, offsets] of Object.entries(changedArguments)) {
    functions[name] = async (...args) => {
      for (const offset of offsets) {
        const given = resolve(String(args[offset]));
        const path = followsLink.includes(name) ? physical(given) : join(physical(dirname(given)), basename(given));
        if (guard.allowed.some((root) => `${path}/`.startsWith(`${root}/`))) continue;
        guard.violations.push(`${name} ${path}`);
        throw new Error(`${name} ${path} is outside the allowed directories`);
      }
      guard.changes += 1;
      return originals[name]?.(...args);
    };
  }
  return guard;
}

function physical(path: string): string {
  return existsSync(path) ? realpathSync.native(path) : join(physical(dirname(path)), basename(path));
}

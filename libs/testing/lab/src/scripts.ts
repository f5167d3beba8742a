import { join } from "node:path";

export function scriptFile(
  name: "boot" | "clean-up" | "delay" | "loop-devices" | "own-files" | "set-up-containerd",
): string {
  return join(import.meta.dirname, "../files", name);
}

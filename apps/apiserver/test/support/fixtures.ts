import type { JsonObject } from "@triarch/apimachinery";

export const token = "sesame";

export function configMap(name: string, data: Readonly<Record<string, string>> = { a: "1" }): JsonObject {
  return { apiVersion: "v1", kind: "ConfigMap", metadata: { name }, data };
}

/**
 * Waits for a condition without a fixed sleep. The default allows a process to start and compile its sources on a busy machine.
 * @throws Error after `withinMs`
 */
export async function until(what: string, holds: () => boolean | Promise<boolean>, withinMs = 60_000): Promise<void> {
  const endMs = performance.now() + withinMs;
  while (!(await holds())) {
    if (performance.now() > endMs) throw new Error(`not within ${withinMs} ms: ${what}`);
    await new Promise((resolve) => setTimeout(resolve, 50));
  }
}

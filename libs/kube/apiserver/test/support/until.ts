import { setTimeout as delay } from "node:timers/promises";

const lookIntervalMs = 20;
const waitMs = 30_000;

/** Polls until the condition holds. @throws Error naming `what` after 30 s */
export async function until(what: string, condition: () => Promise<boolean>): Promise<void> {
  for (const endMs = performance.now() + waitMs; !(await condition()); await delay(lookIntervalMs)) {
    if (performance.now() > endMs) throw new Error(`waited ${waitMs / 1000} s for ${what}`);
  }
}

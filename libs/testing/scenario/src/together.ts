/**
 * Awaits checks that run at the same time, since the cluster costs as much while they wait as during a step.
 * @throws the error of the first in the list that fails, whichever fails sooner
 */
export async function together(checks: readonly Promise<void>[]): Promise<void> {
  for (const check of checks) check.catch(() => undefined);
  for (const check of checks) await check;
}

// Takes a claim away from its pods while its files are replaced. The pods stay, and their containers start again after it.
import type { CopiesOptions } from "./copies-context.ts";

const pollMs = 100;

/** Resolves when no container of the claim's pods runs or can start. That lasts until the result is disposed. */
export async function withdrawClaim(
  { platform, localVolumes, podVolumes, pods }: CopiesOptions,
  claim: string,
  signal: AbortSignal,
): Promise<Disposable> {
  const workers = () => podVolumes.holdersOf(claim).map((uid) => pods.worker(uid));
  using withdrawal = new DisposableStack();
  localVolumes.withdrawnClaims.add(claim);
  withdrawal.defer(() => {
    localVolumes.withdrawnClaims.delete(claim);
    for (const worker of workers()) worker?.returnClaim(claim);
  });
  for (const worker of workers()) worker?.runtimeChanged();
  const isStopped = async (): Promise<boolean> =>
    (await Promise.all(workers().map(async (worker) => worker?.isStopped() ?? true))).every(Boolean);
  while (!(await isStopped())) await platform.timers.sleep(pollMs, { signal });
  return withdrawal.move();
}

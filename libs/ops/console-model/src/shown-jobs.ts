import type { Job } from "./views/jobs.ts";

/** The running jobs, the one that ended last, and every failure: a later success must not hide one. */
export function shownJobs(jobs: readonly Job[], dismissedIds: readonly string[]): readonly Job[] {
  const lastEndOrder = Math.max(...jobs.map(({ endOrder = 0 }) => endOrder));
  return jobs.filter(
    ({ id, state, endOrder }) =>
      state === "running" || (!dismissedIds.includes(id) && (state === "failed" || endOrder === lastEndOrder)),
  );
}

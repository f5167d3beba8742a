// Decides which job starts next, and which shard has it. Both take the longest work first.

export interface Job {
  readonly name: string;
  readonly cores: number | "all";
  /** Jobs of one lane never overlap. */
  readonly lane: string;
  readonly expectedSeconds: number;
}

const roundingError = 1e-9;

/**
 * Chooses from the free lane with the most work left. Jobs that need the whole machine come last.
 *
 * @param openLanes have a process that waits for their next job, so they come first
 * @returns undefined if a running job must finish first, or none is waiting
 */
export function nextJob<T extends Job>(
  waiting: readonly T[],
  running: readonly Job[],
  cores: number,
  openLanes: ReadonlySet<string> = new Set(),
): T | undefined {
  const sharing = waiting.filter((job) => job.cores !== "all");
  const candidates = sharing.length > 0 ? sharing : waiting;
  const free = candidates.filter(({ lane }) => !running.some((job) => job.lane === lane));
  const open = free.filter(({ lane }) => openLanes.has(lane));
  const lanes = [...Map.groupBy(longestFirst(open.length > 0 ? open : free), ({ lane }) => lane).values()];
  const next = lanes.sort((left, right) => secondsOf(right) - secondsOf(left))[0]?.[0];
  if (next === undefined || running.length === 0) return next;
  const reserved = [...running, next].reduce((sum, job) => sum + (job.cores === "all" ? Infinity : job.cores), 0);
  return reserved <= cores + roundingError ? next : undefined;
}

/** Splits jobs into `count` shards of about equal duration. The same jobs always give the same shards. */
export function splitIntoShards<T extends Job>(jobs: readonly T[], count: number): T[][] {
  const shards = Array.from({ length: count }, (): T[] => []);
  for (const job of longestFirst(jobs))
    shards.reduce((shortest, shard) => (secondsOf(shard) < secondsOf(shortest) ? shard : shortest)).push(job);
  return shards;
}

function longestFirst<T extends Job>(jobs: readonly T[]): T[] {
  return jobs.toSorted((left, right) => right.expectedSeconds - left.expectedSeconds);
}

function secondsOf(jobs: readonly Job[]): number {
  return jobs.reduce((sum, job) => sum + job.expectedSeconds, 0);
}

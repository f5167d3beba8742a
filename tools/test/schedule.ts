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
 * Chooses among the jobs that fit: those that reserve most, since lighter ones can fill the gaps, and of those the lane
 * with the most work left. Jobs that need the whole machine come last.
 *
 * @param openLanes have a process that waits for their next job, so they come before their equals
 * @returns undefined if a running job must finish first, or none is waiting
 */
export function nextJob<T extends Job>(
  waiting: readonly T[],
  running: readonly Job[],
  cores: number,
  openLanes: ReadonlySet<string> = new Set(),
): T | undefined {
  const sharing = waiting.filter((job) => job.cores !== "all");
  const freeCores = cores - running.reduce((sum, job) => sum + coresOf(job), 0) + roundingError;
  const fits = (job: Job): boolean => coresOf(job) <= freeCores && !running.some(({ lane }) => lane === job.lane);
  const fitting = (sharing.length > 0 ? sharing : waiting).filter((job) => running.length === 0 || fits(job));
  const most = Math.max(...fitting.map(coresOf));
  const heaviest = fitting.filter((job) => coresOf(job) === most);
  const open = heaviest.filter(({ lane }) => openLanes.has(lane));
  const lanes = [...Map.groupBy(byName(open.length > 0 ? open : heaviest), ({ lane }) => lane).values()];
  return lanes.sort((left, right) => secondsOf(right) - secondsOf(left))[0]?.[0];
}

/** Files that share a process then run in the same order, whatever their recorded durations. */
function byName<T extends Job>(jobs: readonly T[]): T[] {
  return jobs.toSorted((left, right) => (left.name < right.name ? -1 : 1));
}

function coresOf({ cores }: Job): number {
  return cores === "all" ? Infinity : cores;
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

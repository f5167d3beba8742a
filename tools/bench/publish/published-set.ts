// The benchmarks behind docs/reference/performance.md, with their options. Together they take about
// two hours on two idle cores.
import type { Invocation } from "./saved-runs.ts";

export interface PublishedPart extends Invocation {
  /** It takes too long to be repeated, so the page gives the peer's values without a ratio. */
  readonly runsOnce?: true;
  /** The minor release that added it. Its first runs do not outdate the figures of the release before. */
  readonly since?: string;
}

export const publishedSet = {
  drills: { name: "drills", rounds: "5" },
  "virtual-ip": { name: "virtual-ip", rounds: "5" },
  "machine-loss": { name: "machine-loss", rounds: "5" },
  postgresql: { name: "postgresql", rounds: "5", since: "0.5" },
  "replicated-storage": { name: "replicated-storage", rounds: "5", since: "0.5" },
  forecast: { name: "forecast", rounds: "3", since: "0.5" },
  "large-cluster": { name: "large-cluster", rounds: "3" },
  "member-start": { name: "member-start", only: "100000", rounds: "3" },
  "member-start-large": { name: "member-start", only: "1000000", rounds: "3", runsOnce: true },
  restore: { name: "restore", only: "100000", rounds: "3" },
  "restore-large": { name: "restore", only: "1000000", rounds: "3", runsOnce: true },
  store: { name: "peers", only: "store", rounds: "3", seconds: "1" },
  api: { name: "peers", only: "API", rounds: "3", seconds: "2" },
  "client-go": { name: "peers", only: "client-go", rounds: "3", seconds: "2" },
  backup: { name: "backup", rounds: "5", seconds: "5" },
  envtest: { name: "envtest", rounds: "3" },
  "pod-start": { name: "node", rounds: "7" },
  memory: { name: "memory" },
  idle: { name: "idle", rounds: "1" },
  "idle-installed": { name: "idle", only: "installed", rounds: "2", since: "0.5" },
  controllers: { name: "controllers", rounds: "1" },
  scheduler: { name: "scheduler", only: "triarch,kubernetes", rounds: "1", env: { BENCH_NODES: "500" } },
} as const satisfies Record<string, PublishedPart>;

export type Part = keyof typeof publishedSet;

export const parts = Object.keys(publishedSet) as Part[];

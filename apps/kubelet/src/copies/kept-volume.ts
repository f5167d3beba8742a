// What the node knows of one of its local-path volumes, and the work that is in flight on it.
import type { PersistentVolume, RestoreProgress, VolumeProblemCode, VolumeReport } from "@triarch/apimachinery";
import type { Home } from "@triarch/volumes";

export class KeptVolume {
  volume: PersistentVolume;
  /** Undefined while it has no directory. */
  home: Home | undefined;
  /** Newest first. */
  points: readonly number[] = [];
  /** The volume was equal to its newest point at this time. */
  pointCurrentAtMs: number | undefined;
  usedBytes: number | undefined;
  restore: RestoreProgress | undefined;
  holding: Pick<VolumeReport, "generation" | "lineage" | "stoppedFor" | "arrivedFor" | "failedFor" | "failure"> = {};
  readonly problems = new Map<VolumeProblemCode, string>();
  /** The kinds of periodic job that are queued or running. */
  readonly jobs = new Set<string>();
  /** When each kind last began. */
  readonly lastAtMs = new Map<string, number>();
  /** The points that are being read, each once for every reader. */
  readonly #pinned: number[] = [];
  readonly #readers = new Set<Promise<unknown>>();
  #reading = new AbortController();

  constructor(volume: PersistentVolume) {
    this.volume = volume;
  }

  get name(): string {
    return this.volume.metadata?.name ?? "";
  }

  get namespace(): string {
    return this.volume.spec?.claimRef?.namespace ?? "";
  }

  /** `namespace/name` */
  get claim(): string {
    return `${this.namespace}/${this.volume.spec?.claimRef?.name}`;
  }

  /** Aborts when the files are about to be replaced or removed. */
  get signal(): AbortSignal {
    return this.#reading.signal;
  }

  /** Runs work that reads the volume or its points, and that ends with `signal`. */
  async read<T>(work: () => Promise<T>): Promise<T> {
    const done = work();
    this.#readers.add(done);
    return done.finally(() => this.#readers.delete(done));
  }

  /** Ends all readers. Later ones are rejected until the result is disposed. */
  async interrupt(reason: Error): Promise<Disposable> {
    const interrupted = this.#reading;
    interrupted.abort(reason);
    await Promise.allSettled(this.#readers);
    return { [Symbol.dispose]: () => void (this.#reading === interrupted && (this.#reading = new AbortController())) };
  }

  /** Retention leaves the point alone until the result is disposed. */
  pin(atMs: number): Disposable {
    this.#pinned.push(atMs);
    return { [Symbol.dispose]: () => void this.#pinned.splice(this.#pinned.indexOf(atMs), 1) };
  }

  isPinned(atMs: number): boolean {
    return this.#pinned.includes(atMs);
  }

  note(code: VolumeProblemCode, message: string | undefined): void {
    if (message === undefined) this.problems.delete(code);
    else this.problems.set(code, message.slice(0, messageLengthMax));
  }

  report(): VolumeReport {
    const problems = [...this.problems].map(([code, message]) => ({ code, message }));
    return {
      uid: this.volume.metadata?.uid ?? "",
      kind: this.home?.kind,
      usedBytes: this.usedBytes && Number(this.usedBytes.toPrecision(2)),
      pointAtMs: this.points[0],
      pointCurrentAtMs: this.points[0] && Math.max(this.points[0], this.pointCurrentAtMs ?? 0),
      problems: problems.length === 0 ? undefined : problems,
      restore: this.restore,
      ...this.holding,
    };
  }
}

const messageLengthMax = 400;

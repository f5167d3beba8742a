// Repeats the release of volumes that are unpublished, but that their driver failed to unstage. As in Kubernetes, their
// pods do not wait for that. The records stay, so the volumes stay attached, and a later kubelet continues.
import type { Timers } from "@triarch/base";
import type { Logger } from "@triarch/telemetry";
import { SerialTask } from "../../model/serial-task.ts";
import type { Publication } from "./publications.ts";

const delayMinMs = 500;
const delayMaxMs = 120_000;

export class Unstager {
  /** At most one entry for each record on disk. */
  readonly #due = new Set<Publication>();
  readonly #rounds: SerialTask;
  #delayMs = delayMinMs;

  constructor(
    { timers, logger }: { timers: Timers; logger: Logger },
    unmount: (publication: Publication) => Promise<void>,
  ) {
    this.#rounds = new SerialTask(timers, async () => {
      for (const publication of this.#due) {
        await unmount(publication).then(
          () => this.#due.delete(publication),
          (error: unknown) =>
            logger.warn(
              { volume: publication.persistentVolume, error: String(error) },
              "cannot unstage a volume, retrying",
            ),
        );
      }
      this.#delayMs = Math.min(delayMaxMs, 2 * this.#delayMs);
      return this.#due.size === 0 ? undefined : this.#delayMs;
    });
  }

  add(publication: Publication): void {
    this.#due.add(publication);
    this.#delayMs = delayMinMs;
    this.#rounds.request();
  }

  close(): void {
    void this.#rounds.close();
  }
}

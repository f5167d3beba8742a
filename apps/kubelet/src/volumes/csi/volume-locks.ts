import { serialQueue } from "@triarch/base";

/** CSI allows one call in flight for each volume. A queue exists only while it has tasks, a few for each pod. */
export class VolumeLocks {
  readonly #queues = new Map<string, { readonly run: ReturnType<typeof serialQueue>; tasks: number }>();

  async run<T>(volume: string, task: () => Promise<T>): Promise<T> {
    const queue = this.#queues.get(volume) ?? { run: serialQueue(), tasks: 0 };
    this.#queues.set(volume, queue);
    queue.tasks += 1;
    try {
      return await queue.run(task);
    } finally {
      queue.tasks -= 1;
      if (queue.tasks === 0) this.#queues.delete(volume);
    }
  }
}

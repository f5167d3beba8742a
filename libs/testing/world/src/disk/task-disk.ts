import type { Task } from "../time/task.ts";
import type { DescriptorTable } from "./descriptor-table.ts";
import { toError } from "./errors.ts";
import type { SystemCalls } from "./system-calls.ts";

const latenciesMs = { cache: { min: 0.02, max: 0.2 }, sync: { min: 0.5, max: 3 } };

/** The disk as one task reaches it. */
export class TaskDisk {
  readonly calls: SystemCalls;
  readonly task: Task;
  readonly descriptors: DescriptorTable;

  constructor(calls: SystemCalls, task: Task, descriptors: DescriptorTable) {
    this.calls = calls;
    this.task = task;
    this.descriptors = descriptors;
  }

  /** Performs `operation` in a later event of the task, and so never if the task ends first. */
  later<T>(operation: () => T, latency: keyof typeof latenciesMs = "cache"): Promise<T> {
    const { min, max } = latenciesMs[latency];
    return new Promise((resolve, reject) => {
      if (this.task.hasEnded) return;
      this.task.after(min + this.task.simulation.rng.next() * (max - min), () => {
        try {
          resolve(operation());
        } catch (error) {
          reject(toError(error));
        }
      });
    });
  }

  open(path: string, flags: number, mode?: number): number {
    return this.descriptors.add(this.calls.open(path, flags, mode), this.task);
  }
}

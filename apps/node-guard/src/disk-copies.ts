// Writes the guard's permit and memory to disk in the background. They are read from there after a reboot or a roll-back.
import { join } from "node:path";
import {
  durablePartOf,
  formatGuardMemory,
  formatPermit,
  permitFiles,
  withoutDeferrals,
  type GuardMemory,
  type Permit,
} from "@triarch/failover";
import { copyOf, WriteBehind } from "@triarch/machine";
import { writePrivateFile } from "@triarch/pki";
import type { Platform } from "@triarch/platform";
import type { Logger } from "@triarch/telemetry";

/** A disk that takes longer is not awaited. */
const patienceMs = 1_000;

export class DiskCopies {
  readonly #platform: Platform;
  readonly #folder: string;
  readonly #logger: Logger;
  readonly #writer = new WriteBehind(() => this.#writeBoth());
  readonly #wanted = { permit: "", memory: "" };
  #storedPermit = "";
  /** Counts the changes of the memory, so that a later one that is stored covers an earlier one. */
  readonly #memoryChanges = { wanted: 0, stored: 0 };
  #writingSinceMs: number | undefined;
  #hasFailed = false;

  constructor(platform: Platform, folder: string, logger: Logger) {
    this.#platform = platform;
    this.#folder = folder;
    this.#logger = logger;
  }

  setPermit(permit: Permit): void {
    this.#wanted.permit = copyOf(formatPermit(withoutDeferrals(permit)));
    void this.#writer.request();
  }

  setMemory(memory: GuardMemory): void {
    const text = copyOf(formatGuardMemory(durablePartOf(memory)));
    if (text === this.#wanted.memory) return;
    this.#wanted.memory = text;
    this.#memoryChanges.wanted += 1;
    void this.#writer.request();
  }

  /** Whether the present memory would survive a power cut. It resolves within a second. */
  async hasMemory(): Promise<boolean> {
    const { wanted } = this.#memoryChanges;
    if (this.#memoryChanges.stored < wanted) await this.flush();
    return this.#memoryChanges.stored >= wanted;
  }

  /** It resolves within a second, and at once if the disk hangs. */
  async flush(): Promise<void> {
    const { clock, timers } = this.#platform;
    if (clock.monotonicMs() - (this.#writingSinceMs ?? Infinity) >= patienceMs) return;
    const deadline = Promise.withResolvers<void>();
    using _timer = timers.after(patienceMs, deadline.resolve);
    await Promise.race([this.#writer.request(), deadline.promise]);
  }

  async #writeBoth(): Promise<void> {
    this.#writingSinceMs = this.#platform.clock.monotonicMs();
    const failures: unknown[] = [];
    await this.#writeMemory().catch((error: unknown) => failures.push(error));
    await this.#writePermit().catch((error: unknown) => failures.push(error));
    const [error] = failures;
    if (error !== undefined && !this.#hasFailed) this.#logger.warn({ error }, "cannot copy the guard's files to disk");
    this.#hasFailed = error !== undefined;
    this.#writingSinceMs = undefined;
  }

  /** A full disk must not prevent a release. It can still empty the file, after which a reboot begins a new run. */
  async #writeMemory(): Promise<void> {
    const platform = this.#platform;
    const [text, change] = [this.#wanted.memory, this.#memoryChanges.wanted];
    const file = join(this.#folder, permitFiles.memory);
    if (change === this.#memoryChanges.stored) return;
    try {
      await writePrivateFile(file, text, { mode: 0o600, platform });
    } catch {
      await platform.files.writeFile(file, "", { flush: true, mode: 0o600 });
    }
    this.#memoryChanges.stored = change;
  }

  /** It is rewritten in place, which a full disk allows. */
  async #writePermit(): Promise<void> {
    const { files } = this.#platform;
    const text = this.#wanted.permit;
    const file = join(this.#folder, permitFiles.permit);
    if (text === this.#storedPermit) return;
    try {
      await files.writeFile(file, text, { flag: "r+" });
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== "ENOENT") throw error;
      await files.mkdir(this.#folder, { recursive: true, mode: 0o700 });
      await files.writeFile(file, text, { mode: 0o600 });
    }
    this.#storedPermit = text;
  }
}

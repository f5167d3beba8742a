// Linux's watchdog device: opening it arms it, each write restarts its timeout, and "V" before closing disarms it.
import { watchdogAttributes } from "@triarch/machine/internal";
import type { Platform } from "@triarch/platform";

export class Watchdog {
  readonly timeoutMs: number;
  readonly #platform: Platform;
  readonly #device: string;
  #descriptor: number | undefined;
  /** By a guard that was killed. */
  #mayBeArmed: boolean;

  constructor(platform: Platform, { device, mayBeArmed }: { readonly device: string; readonly mayBeArmed: boolean }) {
    this.#platform = platform;
    this.#device = device;
    this.#mayBeArmed = mayBeArmed && this.problem === undefined;
    this.timeoutMs = watchdogAttributes(platform, device).timeoutMs;
  }

  /** Why it must not be armed. */
  get problem(): string | undefined {
    return watchdogAttributes(this.#platform, this.#device).problem;
  }

  /** @throws Error if the device is missing or in use */
  keep({ isArmed }: { readonly isArmed: boolean }): void {
    const { files } = this.#platform;
    if (isArmed || this.#mayBeArmed) this.#descriptor ??= files.openSync(this.#device, "r+");
    this.#mayBeArmed = false;
    if (this.#descriptor === undefined) return;
    files.writeSync(this.#descriptor, isArmed ? "." : "V");
    if (isArmed) return;
    files.closeSync(this.#descriptor);
    this.#descriptor = undefined;
  }
}

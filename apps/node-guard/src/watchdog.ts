// Linux's watchdog device: opening it arms it, each write restarts its timeout, and "V" before closing disarms it.
import { watchdogAttributes, type WatchdogAttributes } from "@triarch/machine";
import type { Platform } from "@triarch/platform";

export class Watchdog {
  readonly #platform: Platform;
  readonly #named: string;
  /** They cannot change while the device is open. */
  #attributes: WatchdogAttributes;
  #descriptor: number | undefined;
  /** By a guard that was killed. */
  #mayBeArmed: boolean;

  /** @param options.device a path, or `softdog` */
  constructor(platform: Platform, { device, mayBeArmed }: { readonly device: string; readonly mayBeArmed: boolean }) {
    this.#platform = platform;
    this.#named = device;
    this.#attributes = watchdogAttributes(platform, device);
    this.#mayBeArmed = mayBeArmed;
  }

  /** As of the last `keep`. */
  get timeoutMs(): number {
    return this.#attributes.timeoutMs;
  }

  /** @throws Error if the device is missing, in use, or must not be armed */
  keep({ isArmed }: { readonly isArmed: boolean }): void {
    const { files } = this.#platform;
    if (this.#descriptor === undefined) {
      this.#attributes = watchdogAttributes(this.#platform, this.#named);
      const { device = "", problem } = this.#attributes;
      if (problem !== undefined) throw new Error(problem);
      if (!isArmed && !this.#mayBeArmed) return;
      this.#descriptor = files.openSync(device, "r+");
      this.#mayBeArmed = false;
    }
    files.writeSync(this.#descriptor, isArmed ? "." : "V");
    if (isArmed) return;
    files.closeSync(this.#descriptor);
    this.#descriptor = undefined;
  }
}

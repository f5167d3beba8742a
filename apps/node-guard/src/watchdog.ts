// Linux's watchdog device: opening it arms it, each write restarts its timeout, and "V" before closing disarms it.
import { basename } from "node:path";
import type { Platform } from "@triarch/platform";

/** Where the driver does not say. Few have a longer default. */
const timeoutSecondsDefault = 60;
/** WDIOF_MAGICCLOSE. Without it, the kernel disarms the device when the guard dies. */
const magicClose = 0x100;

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
    this.timeoutMs = 1_000 * (Number(this.#attribute("timeout")) || timeoutSecondsDefault);
  }

  /** Why it must not be armed. */
  get problem(): string | undefined {
    if (!this.#platform.files.existsSync(this.#device)) return `the watchdog ${this.#device} does not exist`;
    if (this.#attribute("nowayout") === "1") return `the watchdog ${this.#device} cannot be disarmed (nowayout)`;
    // Older kernels do not show the options.
    const options = this.#attribute("options");
    if (options === undefined || (Number(options) & magicClose) !== 0) return undefined;
    return `the watchdog ${this.#device} has no magic close, so it would stop when the guard dies; use another, such as softdog`;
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

  #attribute(name: string): string | undefined {
    const device = basename(this.#device).replace(/^watchdog$/, "watchdog0");
    try {
      return this.#platform.files.readFileSync(`/sys/class/watchdog/${device}/${name}`, "utf8").trim();
    } catch {
      return undefined;
    }
  }
}

// The programs of a capture. They see the volume at /home/data, and work in /home/capture.
import type { Platform } from "@triarch/platform";
import type { Home } from "../pool/home.ts";
import { Program, runProgram, script, type Command } from "../programs/program.ts";
import { confined, inBackground } from "../programs/sandbox.ts";

/** A link in the volume must not reach its other copies. */
const hidden = ["points", "staged", "replaced", "restic", "verify", "sent"].map((name) => `/home/${name}`);

export class CaptureFolder {
  readonly #platform: Platform;
  readonly #home: Home;
  readonly #signal: AbortSignal;

  constructor(platform: Platform, home: Home, signal: AbortSignal) {
    this.#platform = platform;
    this.#home = home;
    this.#signal = signal;
  }

  /** For a script that may run while the pods are paused. */
  start(purpose: string, text: string, ...args: readonly string[]): Program {
    return new Program(this.#platform, this.#confined(text, args), { signal: this.#signal, purpose });
  }

  async run(purpose: string, text: string, input?: Uint8Array, codes: readonly number[] = [0]): Promise<void> {
    const command = inBackground(this.#confined(text, []));
    await runProgram(this.#platform, command, { signal: this.#signal, purpose, input, codes });
  }

  /** It is one mount, because kernels before 5.18 clone only within one. */
  #confined(text: string, args: readonly string[]): Command {
    const command = script(`cd /home; ${Program.readySignal}; ${text}`, ...args);
    return confined({ writable: { "/home": this.#home.work }, hidden }, command);
  }
}

/** Paths of a listing, for `xargs -0`. */
export function namesOf(paths: readonly string[]): Buffer {
  return Buffer.from(paths.map((path) => `./${path}\0`).join(""), "latin1");
}

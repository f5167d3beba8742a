import type { Platform, PlatformTimer } from "@triarch/platform";
import { memberIdText } from "./member-ids.ts";

/** Leaves time to send the response to the request that removed this member. */
const graceMs = 500;

/** Shuts down a member that learns, from its log or from a peer, that it was removed from the cluster. */
export class Removal {
  readonly #platform: Platform;
  readonly #memberId: bigint;
  readonly #end: (error: Error) => void;
  #timer: PlatformTimer | undefined;
  #closed = false;

  /** @param options.end called once; must terminate the process */
  constructor(platform: Platform, options: { readonly memberId: bigint; readonly end: (error: Error) => void }) {
    this.#platform = platform;
    this.#memberId = options.memberId;
    this.#end = options.end;
  }

  /** @param how how the member learned of its removal */
  noticed(how: string): void {
    if (this.#closed || this.#timer !== undefined) return;
    const text =
      `member ${memberIdText(this.#memberId)} was removed from the cluster (${how}) and has stopped serving; ` +
      "delete its data directory, and add it as a new member if it is still wanted";
    this.#timer = this.#platform.timers.after(graceMs, () => this.#end(new Error(text)));
  }

  close(): void {
    this.#closed = true;
    this.#timer?.cancel();
  }
}

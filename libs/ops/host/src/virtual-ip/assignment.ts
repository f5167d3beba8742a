// The virtual IP on this machine's interface. It has a lifetime in the kernel, so it also leaves a server whose
// supervisor hangs or was killed.
import { isIPv6 } from "node:net";
import { announceAddress, AnnounceError, runCommand, tryCommand } from "@triarch/machine";
import { hostPort } from "@triarch/plans";
import type { Platform } from "@triarch/platform";
import type { Logger } from "@triarch/telemetry";
import { synFilter } from "../network/syn-filter.ts";
import { hostRoute, type Link } from "./link.ts";

const lifetimeMs = 8_000;
const renewalIntervalMs = 2_000;
/** Announcements can be lost, and a former holder may still respond to requests, so the first ones follow quickly. */
const announcementGapsMs = [100, 200, 400, 800, ...Array<number>(lifetimeMs / 1_000).fill(1_000)];
const announcementIntervalMs = 10_000;
/** New connections wait for the successor meanwhile, so this is short. */
const drainMsMax = 1_500;
const drainCheckMs = 100;
const quick = { timeoutMs: 5_000 };

export class Assignment {
  readonly #platform: Platform;
  readonly #address: string;
  readonly #link: Link;
  readonly #logger: Logger;
  #renewedAtMs = -Infinity;
  #announcements = 0;
  #announceAtMs = 0;
  #canAnnounce = true;
  #isDraining = false;

  constructor(platform: Platform, address: string, link: Link, logger: Logger) {
    this.#platform = platform;
    this.#address = address;
    this.#link = link;
    this.#logger = logger;
  }

  /** This process was paused for so long that the kernel has removed the address. */
  get hasExpired(): boolean {
    return this.#platform.clock.monotonicMs() - this.#renewedAtMs > lifetimeMs;
  }

  /** Adds the address or extends its lifetime, when that is due. As a deprecated address it is never a source. */
  async renew(): Promise<void> {
    const nowMs = this.#platform.clock.monotonicMs();
    if (nowMs - this.#renewedAtMs < renewalIntervalMs) return;
    const lifetimes = ["valid_lft", String(lifetimeMs / 1_000), "preferred_lft", "0"];
    const flags = isIPv6(this.#address) ? ["nodad"] : [];
    await runCommand("ip", ["address", "replace", ...this.#selector(), ...flags, ...lifetimes], {
      ...quick,
      platform: this.#platform,
    });
    this.#renewedAtMs = nowMs;
  }

  /**
   * Sends an announcement, when one is due. Without `node:ffi` the address is still held, because the other servers
   * probably run the same Node, and neighbors follow when their cache entries expire.
   *
   * @throws AnnounceError "sendFailed", after which another server should take the address
   */
  announce(): void {
    if (!this.#canAnnounce || this.#platform.clock.monotonicMs() < this.#announceAtMs) return;
    this.#announceAtMs =
      this.#platform.clock.monotonicMs() + (announcementGapsMs[this.#announcements++] ?? announcementIntervalMs);
    try {
      announceAddress(this.#platform, { address: this.#address, ...this.#link });
    } catch (error) {
      if (!(error instanceof AnnounceError) || error.failure.code !== "unsupported") throw error;
      this.#canAnnounce = false;
      this.#logger.warn(
        { address: this.#address, error },
        `the virtual IP ${this.#address} is not announced (${error.failure.code}): ${error.message}`,
      );
    }
  }

  restartAnnouncements(): void {
    this.#announcements = 0;
    this.#announceAtMs = 0;
  }

  /**
   * Lets open connections finish, because the successor would reset them. A new connection is not rejected: its SYN is
   * dropped, and the client's kernel retransmits it to the successor. Without iptables this does nothing.
   */
  async drain(): Promise<void> {
    this.#isDraining = await synFilter(this.#platform, "-I", this.#address);
    const deadlineMs = this.#platform.clock.monotonicMs() + drainMsMax;
    while (this.#isDraining && this.#platform.clock.monotonicMs() < deadlineMs && !(await this.#isIdle()))
      await this.#platform.timers.sleep(drainCheckMs);
    await this.#resetConnections();
  }

  async remove(): Promise<void> {
    await this.#resetConnections();
    await tryCommand("ip", ["address", "del", ...this.#selector()], { ...quick, platform: this.#platform });
    if (this.#isDraining) await synFilter(this.#platform, "-D", this.#address);
  }

  /** An idle watch would otherwise learn of the move only at its client's next ping. */
  async #resetConnections(): Promise<void> {
    await this.#connections("--kill");
  }

  /** The header alone tells an empty list from a failure. */
  async #isIdle(): Promise<boolean> {
    return /^State.*$/.test(await this.#connections());
  }

  async #connections(...flags: readonly string[]): Promise<string> {
    const filter = ["state", "established", "state", "syn-recv", "src", hostPort(this.#address, "*")];
    return (
      await tryCommand("ss", ["--tcp", "--numeric", ...flags, ...filter], {
        ...quick,
        platform: this.#platform,
      })
    ).stdout.trim();
  }

  #selector(): readonly string[] {
    return [hostRoute(this.#address), "dev", this.#link.device];
  }
}

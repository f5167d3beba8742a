// Makes the node do what its bond says: it writes the kubelet's permit, kills the pods of a lapsed lease, and feeds the
// watchdog. Its calls are synchronous, so that nothing can queue ahead of them.
import { join } from "node:path";
import { messageOf, type Timer } from "@triarch/base";
import {
  Bond,
  formatPermit,
  guardTiming,
  parsePermit,
  parsePodChoices,
  permitFiles,
  type PodChoice,
  type PodChoices,
} from "@triarch/failover";
import { bootIdOf, killPodProcesses } from "@triarch/machine";
import type { Platform } from "@triarch/platform";
import type { Logger } from "@triarch/telemetry";
import { Watchdog } from "./watchdog.ts";

export interface EnforcerOptions {
  readonly stateDir: string;
  readonly watchdogDevice: string | undefined;
  readonly logger: Logger;
}

const tickMs = 500;
/** While renewals come, they do the work of the ticks. */
const relaxedTickMs = guardTiming.renewMs + tickMs;
/** The watchdog is disarmed only after the killed processes have exited. */
const exitPolls = { countMax: 50, pauseMs: 100 };

export class Enforcer implements AsyncDisposable {
  readonly #platform: Platform;
  readonly #options: EnforcerOptions;
  readonly #bond: Bond;
  readonly #bootId: string;
  readonly #watchdog: Watchdog | undefined;
  #timer: Timer | undefined;
  #epoch: string | undefined;
  #choices: PodChoices | undefined;
  #choicesText: string | undefined;
  #written = "";
  #standing: Bond["standing"] | undefined;
  /** Why the node could not keep a commitment. */
  #obstacle: string | undefined;

  constructor(platform: Platform, options: EnforcerOptions) {
    this.#platform = platform;
    this.#options = options;
    this.#bootId = bootIdOf(platform);
    const previous = parsePermit(this.#read(permitFiles.permit));
    this.#epoch = previous?.epoch;
    const inherited = previous?.bootId === this.#bootId ? previous : undefined;
    this.#bond = new Bond(inherited);
    const { watchdogDevice: device } = options;
    const mayBeArmed = inherited?.standing === "committed" || inherited?.standing === "lapsed";
    this.#watchdog = device === undefined ? undefined : new Watchdog(platform, { device, mayBeArmed });
    this.withBond(() => undefined);
  }

  /** The machine's uptime, which goes on while it is suspended, and which the kubelet reads too. */
  get nowMs(): number {
    return Math.round(this.#platform.os.uptime() * 1_000);
  }

  get obstacle(): string | undefined {
    return this.#obstacle;
  }

  /** A guard that hangs just before the lease runs out leaves the rest to the watchdog. */
  get stopMs(): number {
    return guardTiming.stopMs + (this.#watchdog?.timeoutMs ?? 0);
  }

  /** Every use of the bond sees it at the present time, and has taken effect when this returns. */
  withBond<T>(use: (bond: Bond) => T): T {
    this.#bond.tick(this.nowMs);
    this.#apply();
    const result = use(this.#bond);
    this.#apply();
    this.#scheduleTick();
    return result;
  }

  /** The controller may have moved pods. @throws Error if the kubelet cannot be told */
  beginEpoch(): void {
    this.#epoch = this.#platform.random.bytes(6).toString("hex");
    this.#writePermit();
  }

  /** The kubelet has listed all of its pods. */
  get knowsPods(): boolean {
    return this.#readChoices() !== undefined;
  }

  podsThatAre(choice: PodChoice): readonly string[] {
    return [...(this.#readChoices() ?? [])].filter((entry) => entry[1] === choice).map(([uid]) => uid);
  }

  /** Nothing would enforce a lease after the exit, so one that is still in force ends now. */
  async [Symbol.asyncDispose](): Promise<void> {
    this.#timer?.cancel();
    this.#bond.tick(Infinity);
    for (let polls = 0; this.#apply() > 0 && polls < exitPolls.countMax; polls++)
      await this.#platform.timers.sleep(exitPolls.pauseMs);
  }

  #scheduleTick(): void {
    const { standing, untilMs = Infinity } = this.#bond;
    const isRelaxed = standing !== "lapsed" && untilMs - this.nowMs > relaxedTickMs;
    this.#timer?.cancel();
    this.#timer = this.#platform.timers.after(isRelaxed ? relaxedTickMs : tickMs, () => this.withBond(() => undefined));
  }

  /** @returns the number of killed processes that have not exited yet */
  #apply(): number {
    const { standing } = this.#bond;
    if (standing === "lapsed" && this.#standing !== "lapsed")
      this.#options.logger.warn(
        { pods: this.podsThatAre("fenced") },
        "the lease has run out; stopping the pods that may move",
      );
    if (standing !== this.#standing) this.#options.logger.info({ standing }, "the lease has changed");
    this.#standing = standing;
    const isBound = standing === "committed";
    const survivors = standing === "lapsed" ? killPodProcesses(this.#platform, this.podsThatAre("fenced")) : 0;
    const failures = [
      attempt("cannot write the kubelet's permit", () => this.#writePermit()),
      // While a killed process survives, the watchdog is not fed.
      attempt("cannot use the watchdog", () =>
        survivors > 0 ? undefined : this.#watchdog?.keep({ isArmed: isBound }),
      ),
    ];
    this.#obstacle = failures.find((failure) => failure !== undefined) ?? this.#watchdog?.problem;
    return survivors;
  }

  #writePermit(): void {
    const { standing, untilMs } = this.#bond;
    const text = formatPermit({ bootId: this.#bootId, standing, untilMs, epoch: this.#epoch });
    if (text === this.#written) return;
    const { files } = this.#platform;
    const file = join(this.#options.stateDir, permitFiles.permit);
    const exists = files.existsSync(file);
    if (!exists) files.mkdirSync(this.#options.stateDir, { recursive: true, mode: 0o700 });
    files.writeFileSync(file, text, { flag: exists ? "r+" : "w", mode: 0o600 });
    this.#written = text;
  }

  #readChoices(): PodChoices | undefined {
    const text = this.#read(permitFiles.pods);
    if (text !== this.#choicesText) this.#choices = parsePodChoices(text) ?? this.#choices;
    this.#choicesText = text;
    return this.#choices;
  }

  #read(name: string): string {
    try {
      return this.#platform.files.readFileSync(join(this.#options.stateDir, name), "utf8");
    } catch {
      return "";
    }
  }
}

/** @returns the failure, if there is one */
function attempt(what: string, run: () => void): string | undefined {
  try {
    run();
    return undefined;
  } catch (error) {
    return `${what}: ${messageOf(error)}`;
  }
}

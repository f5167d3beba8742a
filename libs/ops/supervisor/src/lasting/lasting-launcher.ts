// Makes exactly one run of a lasting process exist: it adopts one that matches, and replaces any other. A replacement uses
// SIGKILL, because SIGTERM would tell the process that it has no successor.
import { hash } from "node:crypto";
import { disarmWatchdog, watchdogsOf } from "@triarch/machine";
import { messageOf } from "@triarch/reporting";
import type { Platform } from "@triarch/platform";
import type { Logger } from "@triarch/telemetry";
import { launch } from "../processes/launch.ts";
import type { ProcessSpec, SupervisorPaths } from "../processes/process-spec.ts";
import { runningProcess, type RunningProcess } from "../processes/running-process.ts";
import { readLastingRecord, writeLastingRecord, type LastingRecord } from "./lasting-record.ts";
import { findRun, killLasting, killRun, stopLasting } from "./lasting-run.ts";
import { TransientUnit, type UnitSpec } from "./transient-unit.ts";

export interface LastingOptions {
  readonly name: string;
  readonly paths: SupervisorPaths;
  /** Without one, the process is a child. */
  readonly unit: UnitSpec | undefined;
  readonly logger: Logger;
}

export interface LastingRun extends RunningProcess {
  /** Only its parent learns how a process exited. */
  readonly exited?: Promise<string>;
}

/** Calls must not overlap. */
export class LastingLauncher {
  /** An earlier supervisor of this boot ended without stopping the process. */
  readonly isInherited: boolean;
  readonly #platform: Platform;
  readonly #options: LastingOptions;
  #unit: UnitSpec | undefined;
  #record: LastingRecord | undefined;
  #isRecorded: boolean;

  constructor(platform: Platform, options: LastingOptions) {
    this.#platform = platform;
    this.#options = options;
    this.#unit = options.unit;
    this.#record = readLastingRecord(platform, options.paths);
    this.#isRecorded = this.#record !== undefined;
    this.isInherited = this.#isRecorded;
  }

  get unit(): string | undefined {
    return this.#record?.unit;
  }

  /** The next supervisor would find the process. */
  get isAdoptable(): boolean {
    return this.#isRecorded || this.unit !== undefined;
  }

  /** @returns undefined while systemd is about to start it. @throws Error if it is unknown whether one runs */
  async ensure(spec: ProcessSpec): Promise<LastingRun | undefined> {
    const fingerprint = fingerprintOf(this.#platform, spec);
    if (this.#record !== undefined && this.#record.unit !== this.#unit?.name) {
      await this.#withoutReset(await findRun(this.#platform, this.#record), () => this.kill());
    }
    return this.#unit === undefined
      ? this.#ensureChild(spec, fingerprint)
      : this.#ensureUnit(spec, fingerprint, this.#unit);
  }

  async kill(): Promise<void> {
    if (this.#record !== undefined) await killLasting(this.#platform, this.#record);
  }

  async stop(): Promise<void> {
    const { name, paths } = this.#options;
    // On a full disk, a unit has no record.
    const unit = this.#unit?.name;
    const hasUnit = unit !== undefined && new TransientUnit(this.#platform, unit).hasCommand;
    const record = this.#record ?? (hasUnit ? { name, fingerprint: "", unit } : undefined);
    if (record !== undefined) await stopLasting(this.#platform, paths, record);
    this.#record = undefined;
    this.#isRecorded = false;
  }

  async #ensureChild(spec: ProcessSpec, fingerprint: string): Promise<LastingRun> {
    const { name, paths } = this.#options;
    const found = this.#record && (await findRun(this.#platform, this.#record));
    if (found !== undefined && this.#record?.fingerprint === fingerprint) return found;
    await this.#replace(found);
    const run = launch(this.#platform, spec, paths.log(name));
    if (run.pid === undefined) throw new Error(await run.exited);
    run.unref?.();
    const child = runningProcess(this.#platform, name, run.pid);
    this.#write({ name, fingerprint, child });
    return { ...child, exited: run.exited };
  }

  async #ensureUnit(spec: ProcessSpec, fingerprint: string, wanted: UnitSpec): Promise<LastingRun | undefined> {
    const { name, paths, logger } = this.#options;
    const unit = new TransientUnit(this.#platform, wanted.name);
    const record = { name, fingerprint, unit: wanted.name };
    const { exists } = await unit.observe();
    try {
      unit.setCommand(spec, paths.log(name));
      if (!exists) await unit.create(wanted.properties);
    } catch (error) {
      if ((await unit.observe()).exists) throw error;
      logger.warn(
        { process: name, unit: wanted.name, error },
        `cannot create ${wanted.name}, so ${name} runs as a child and ends with this service: ${messageOf(error)}`,
      );
      this.#unit = undefined;
      return this.#ensureChild(spec, fingerprint);
    }
    if (exists && this.#record?.fingerprint !== fingerprint) await this.#replace(await findRun(this.#platform, record));
    this.#write(record);
    return findRun(this.#platform, record);
  }

  async #replace(run: RunningProcess | undefined): Promise<void> {
    if (run !== undefined)
      this.#options.logger.info({ process: run.name }, `replacing ${run.name}, whose version or flags have changed`);
    await this.#withoutReset(run, () => killRun(this.#platform, run));
  }

  /** A watchdog that the run has armed would reset the machine if its successor is slow, fails or uses another device. */
  async #withoutReset(run: RunningProcess | undefined, kill: () => Promise<void>): Promise<void> {
    const devices = run === undefined ? [] : await watchdogsOf(this.#platform, run.pid);
    await kill();
    for (const device of devices) await disarmWatchdog(this.#platform, device);
  }

  #write(record: LastingRecord): void {
    if (JSON.stringify(record) === JSON.stringify(this.#record)) return;
    this.#record = record;
    try {
      writeLastingRecord(this.#platform, this.#options.paths, record);
      this.#isRecorded = true;
    } catch (error) {
      this.#isRecorded = false;
      this.#options.logger.error(
        { process: record.name, error },
        `cannot record ${record.name} for the next supervisor: ${messageOf(error)}`,
      );
    }
  }
}

/** A bundled script names its imports by their hashes, so its content distinguishes two builds of one version. */
function fingerprintOf({ files, version }: Platform, { command, env }: ProcessSpec): string {
  const script = command.find((word) => word.endsWith(".js") && files.existsSync(word));
  return hash("sha256", JSON.stringify([version, command, env, script && files.readFileSync(script, "utf8")]));
}

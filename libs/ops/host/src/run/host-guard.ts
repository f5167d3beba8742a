// The guard of node failover is a host's lasting process: it starts before anything that may wait or fail, and only a
// deliberate stop ends it.
import {
  guardOf,
  hostGuardName,
  hostTopology,
  type HostPaths,
  type HostProcess,
  type HostSpec,
} from "@triarch/host-files";
import { compareVersions, guardOutlives, type SupervisorEnding } from "@triarch/plans";
import type { Platform } from "@triarch/platform";
import { LastingProcess } from "@triarch/supervisor";
import type { Logger } from "@triarch/telemetry";
import { isOwnAddress } from "../checks/checks.ts";
import { hasMachineNetwork, ownService, reasonForSignal } from "../systemd/systemd-service.ts";
import { guardUnit } from "../systemd/systemd-unit.ts";
import { keepSoftdog } from "./keep-softdog.ts";
import { installedVersion, keepHostPrograms } from "./self-restart.ts";

export interface HostGuardOptions {
  readonly paths: HostPaths;
  readonly spec: HostSpec;
  /** This start gives the host another address or other credentials. */
  readonly isChanging: boolean;
  readonly logger: Logger;
}

/** systemd knows what a `signal` stands for. */
export type HostEnding = "signal" | Extract<SupervisorEnding, "stop" | "upgrade" | "failure">;

export class HostGuard {
  readonly process: LastingProcess;
  readonly #platform: Platform;
  readonly #service: string | undefined;
  readonly #logger: Logger;
  #started: HostProcess | undefined;
  #fate: "left" | "stopped" | undefined;

  private constructor(platform: Platform, process: LastingProcess, service: string | undefined, logger: Logger) {
    this.#platform = platform;
    this.process = process;
    this.#service = service;
    this.#logger = logger;
  }

  /** Copies the programs, and starts or adopts the guard. No other supervisor may be running. */
  static async start(platform: Platform, options: HostGuardOptions): Promise<HostGuard> {
    const { paths, spec, logger } = options;
    const [service] = await Promise.all([
      ownService(platform),
      keepHostPrograms(platform, paths, logger),
      keepSoftdog(platform, spec.settings, logger),
    ]);
    const unit = service !== undefined && (await hasMachineNetwork(platform)) ? guardUnit(service, paths) : undefined;
    const process = new LastingProcess(platform, { name: hostGuardName, paths, unit, logger });
    const guard = new HostGuard(platform, process, service, logger);
    const wanted = guardOf(hostTopology(spec, paths));
    if (wanted === undefined) await process.stop();
    else if (process.placement.isInherited || (await isEstablished(platform, options))) {
      guard.#started = wanted;
      await process.run(wanted);
    }
    return guard;
  }

  /** Undefined if the start is left to the reconciler. */
  get started(): HostProcess | undefined {
    return this.#started;
  }

  /** Stops the guard or leaves it running. It may be repeated, because a stop can overtake a restart. */
  async end(ending: HostEnding): Promise<void> {
    if (this.#fate === "stopped") return;
    if (!(await this.#outlives(ending))) {
      this.#fate = "stopped";
      return this.process.stop();
    }
    if (this.#fate === undefined)
      this.#logger.info({ process: hostGuardName }, "the guard of node failover keeps running");
    this.#fate = "left";
    await this.process.leave();
  }

  async endOnFailure<T>(signal: AbortSignal, work: Promise<T>): Promise<T> {
    try {
      return await work;
    } catch (error) {
      await this.end(signal.aborted ? "signal" : "failure");
      throw error;
    }
  }

  async #outlives(ending: HostEnding): Promise<boolean> {
    const [platform, service] = [this.#platform, this.#service];
    const { unit, isAdoptable, isInherited } = this.process.placement;
    if (!isAdoptable) return false;
    const installed = (await installedVersion(platform)) ?? platform.version;
    const reason =
      ending !== "signal" ? ending : service === undefined ? "stop" : await reasonForSignal(platform, service);
    return guardOutlives(reason, {
      runsAs: unit !== undefined ? "unit" : service === undefined ? "child" : "service-child",
      isAdoptable: compareVersions(installed, platform.version) >= 0,
      isInherited,
    });
  }
}

/**
 * A new host has no credentials yet. One without its address may be a copy, whose guard would write the original's Lease.
 * Neither has a commitment to enforce.
 */
async function isEstablished(platform: Platform, { paths, spec, isChanging }: HostGuardOptions): Promise<boolean> {
  const hasRun = [paths.run, paths.log(hostGuardName)].every((path) => platform.files.existsSync(path));
  return hasRun && !isChanging && spec.joining !== true && (await isOwnAddress(platform, spec.address));
}

// A server or an agent restarts on the installed version by replacing its own process, so systemd or a terminal sees no exit.
import { join, resolve } from "node:path";
import type { HostPaths } from "@triarch/host-files";
import { isVersion } from "@triarch/plans";
import { tryCommand } from "@triarch/machine";
import { messageOf, OperationError } from "@triarch/reporting";
import type { Platform } from "@triarch/platform";
import { installationFolder, keepPrograms } from "@triarch/supervisor";
import type { Logger } from "@triarch/telemetry";
import type { HostInstallation } from "../machine/machine.ts";
import type { InstalledHost } from "../installed/installed-host.ts";

export interface SelfRestartOptions {
  readonly host: InstalledHost;
  readonly configFile: string | undefined;
  readonly logger: Logger;
  /** Begins the supervisor's shutdown. */
  readonly stop: (reason: string) => void;
}

/** It chooses the Node that the installed version needs, and rebuilds a checkout. */
const launcher = join(installationFolder, "apps/triarch/bin/triarch.js");
const checkTimeoutMs = 120_000;
const checkIntervalMsMin = 10_000;

/** A full disk must not keep the host from starting. */
export async function keepHostPrograms(platform: Platform, paths: HostPaths, logger: Logger): Promise<void> {
  await keepPrograms(paths, { platform }).catch((error: unknown) =>
    logger.warn(
      { error },
      `cannot copy the programs, so restart this host as soon as you install others: ${messageOf(error)}`,
    ),
  );
}

export async function installedVersion(platform: Platform): Promise<string | undefined> {
  const installed = await platform.files
    .readFile(join(installationFolder, "package.json"), "utf8")
    .then((manifest) => (JSON.parse(manifest) as { version?: unknown }).version)
    .catch(() => undefined); // A package manager is replacing it.
  return isVersion(installed) ? installed : undefined;
}

export class SelfRestart implements HostInstallation {
  readonly #options: SelfRestartOptions;
  /** Copied before the supervisor hides NOTIFY_SOCKET from its children. */
  readonly #env: NodeJS.ProcessEnv;
  #failure: { readonly error: OperationError; readonly atMs: number } | undefined;
  #isRequested = false;

  constructor(platform: Platform, options: SelfRestartOptions) {
    this.#env = { ...platform.process.env };
    this.#options = options;
  }

  get isRequested(): boolean {
    return this.#isRequested;
  }

  async versions(): ReturnType<HostInstallation["versions"]> {
    const { platform } = this.#options.host;
    return { running: platform.version, installed: await installedVersion(platform) };
  }

  /** @throws OperationError, with nothing stopped, if the installation is incomplete or cannot run on this machine */
  async restart(version: string): Promise<void> {
    if (this.#failure && this.#options.host.platform.clock.monotonicMs() - this.#failure.atMs < checkIntervalMsMin)
      throw this.#failure.error;
    const { stdout, stderr } = await tryCommand(process.execPath, [launcher, "--version"], {
      timeoutMs: checkTimeoutMs,
      platform: this.#options.host.platform,
    });
    if (stdout.trim() !== version) {
      const output = (stdout + stderr).trim().slice(0, 200);
      const error = new OperationError("hostCheckFailed", `the installed ${version} does not start: ${output}`, {
        remedy: "install it again",
      });
      this.#failure = { error, atMs: this.#options.host.platform.clock.monotonicMs() };
      throw error;
    }
    this.#isRequested = true;
    this.#options.stop(`restarting on ${version}`);
  }

  /**
   * To be called when every component has stopped. The flags of the first start are not repeated: host.json has them, with
   * any changes since.
   */
  replaceProcessIfRequested(): void {
    if (!this.#isRequested) return;
    const { host, configFile } = this.#options;
    const config = configFile === undefined ? [] : ["--config", resolve(configFile)];
    const args = [...process.execArgv, launcher, host.spec.role, "--data-dir", host.paths.root, ...config];
    this.#options.host.platform.process.execve?.(process.execPath, [process.execPath, ...args], this.#env);
    throw new OperationError("unsupported", "this system cannot replace a running process", {
      remedy: `start the ${host.spec.role} again`,
    });
  }
}

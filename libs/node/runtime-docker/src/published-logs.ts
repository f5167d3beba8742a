// Keeps the node's log directory in step with Docker's containers. A failure here never stops a container.
import type Docker from "dockerode";
import { tryCommand } from "@triarch/machine";
import { systemPlatform } from "@triarch/platform";
import { LinkedLogs } from "@triarch/cri";
import type { Engine } from "./engine.ts";
import { labelNames, podOf } from "./labels.ts";

export interface PublishedLogsOptions {
  /** Gets `pods/` and `containers/`; usually /var/log. */
  readonly logDir: string;
  readonly stateDir: string;
  readonly warn: (message: string) => void;
}

export class PublishedLogs {
  readonly #engine: Engine;
  readonly #logs: LinkedLogs;
  readonly #warn: (message: string) => void;
  #lastProblem = "";

  constructor(engine: Engine, { logDir, stateDir, warn }: PublishedLogsOptions) {
    const onSymbolicLinks = (directory: string): void =>
      warn(`${logDir} and ${directory} are on different file systems, so log shippers must mount both`);
    this.#engine = engine;
    this.#logs = new LinkedLogs({ logDir, stateDir, onSymbolicLinks, linkAcrossMounts }, { platform: systemPlatform });
    this.#warn = warn;
  }

  /** Does nothing for a container that has never started. */
  publish(info: Docker.ContainerInspectInfo | undefined): Promise<void> {
    if (info === undefined || info.LogPath === "") return Promise.resolve();
    const labels = info.Config.Labels;
    const container = labels[labelNames.container] ?? "";
    const attempt = Number(labels[labelNames.attempt] ?? 0);
    return this.#reporting(
      this.#logs.publish({ id: info.Id, pod: podOf(labels), container, attempt, source: info.LogPath }),
    );
  }

  repair(): Promise<void> {
    return this.#reporting(this.#logs.repair());
  }

  remove(id: string): Promise<void> {
    return this.#reporting(this.#logs.remove(id));
  }

  /** Read before the containers are listed for `sync`, so that a new container's files cannot look orphaned. */
  async recorded(): Promise<readonly string[]> {
    return (await this.#reporting(this.#logs.recorded())) ?? [];
  }

  /** Follows rotations, publishes the containers of an earlier process, and removes the files of those that are gone. */
  async sync(recorded: readonly string[], containers: readonly Docker.ContainerInfo[]): Promise<void> {
    const present = new Set(containers.map(({ Id }) => Id));
    for (const id of recorded) if (!present.has(id)) await this.remove(id);
    for (const { Id, Labels, State } of containers) {
      if (Labels[labelNames.kind] !== "container" || State === "created") continue;
      if (this.#logs.has(Id)) await this.#reporting(this.#logs.followRotation(Id));
      else await this.publish(await this.#engine.inspect(Id));
    }
  }

  /** A lasting cause, such as a read-only directory, is logged once. */
  async #reporting<T>(work: Promise<T>): Promise<T | undefined> {
    try {
      return await work;
    } catch (error) {
      const { code = "", message } = error as NodeJS.ErrnoException;
      if ((code || message) !== this.#lastProblem) this.#warn(`cannot publish a container's log: ${message}`);
      this.#lastProblem = code || message;
      return undefined;
    }
  }
}

/**
 * Where `/` is not a shared mount, Docker mounts its directory onto itself, and the kernel links only within one mount.
 * So the link is made in a private mount namespace, from which that mount has been detached.
 */
async function linkAcrossMounts(source: string, file: string): Promise<boolean> {
  const script =
    'umount --lazy "$(findmnt --noheadings --first-only --output TARGET --target "$1")" && ln -- "$1" "$2"';
  const args = ["--mount", "--propagation", "private", "sh", "-c", script, "sh", source, file];
  return (await tryCommand("unshare", args, { platform: systemPlatform })).exitCode === 0;
}

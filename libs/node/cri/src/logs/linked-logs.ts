// Publishes log files that a runtime writes in a directory of its own. A hard link can be read by a pod that mounts only
// /var/log, and costs nothing for each line. It keeps its data on disk, so each one is recorded before it is made:
//   STATE/ID -> containers/LINK -> pods/.../ATTEMPT.log
import { dirname, resolve } from "node:path";
import { confinedNames, serialQueue } from "@triarch/base";
import type { Platform, WithPlatform } from "@triarch/platform";
import type { PodIdentity } from "../container-runtime.ts";
import { ignoring, LogLayout, rotatedFile } from "./log-layout.ts";

export interface RuntimeLog {
  readonly id: string;
  readonly pod: PodIdentity;
  readonly container: string;
  readonly attempt: number;
  /** The runtime's file. It rotates by renaming it and creating a new one. */
  readonly source: string;
}

export interface LinkedLogsOptions {
  readonly logDir: string;
  readonly stateDir: string;
  /** Tried when `link` fails within one file system, as between two of its mounts. Resolves with whether it made the link. */
  readonly linkAcrossMounts?: (source: string, file: string) => Promise<boolean>;
  /** Called once, if the logs are on another file system, so that shippers must mount `directory` too. */
  readonly onSymbolicLinks?: (directory: string) => void;
}

export class LinkedLogs {
  readonly #platform: Platform;
  readonly #options: LinkedLogsOptions;
  readonly #layout: LogLayout;
  /** Bound: one entry for each container of the runtime. */
  readonly #published = new Map<
    string,
    { readonly source: string; readonly file: string; readonly containerLink: string }
  >();
  /** Changes run one at a time, because they share directories. Bound: one for each caller in flight. */
  readonly #serially = serialQueue();
  #reportedSymbolic = false;

  constructor(options: LinkedLogsOptions, { platform }: WithPlatform) {
    this.#platform = platform;
    this.#options = options;
    this.#layout = new LogLayout(options.logDir, { platform });
  }

  has(id: string): boolean {
    return this.#published.has(id);
  }

  /** The containers that have files, including those of earlier processes. */
  async recorded(): Promise<readonly string[]> {
    return (await this.#platform.files.readdir(this.#options.stateDir).catch(ignoring("ENOENT"))) ?? [];
  }

  /** Can be repeated, also after an interruption. */
  publish({ id, pod, container, attempt, source }: RuntimeLog): Promise<void> {
    return this.#serially(async () => {
      const file = confinedNames(this.#layout.podDirectory(pod), container, `${attempt}.log`);
      const containerLink = this.#layout.linkOf(pod, { id, name: container });
      await this.#platform.files.mkdir(this.#options.stateDir, { recursive: true });
      await this.#platform.files.symlink(containerLink, this.#recordOf(id)).catch(ignoring("EEXIST"));
      await this.#layout.link(containerLink, file);
      await this.#platform.files.mkdir(dirname(file), { recursive: true });
      await this.#follow(source, file);
      this.#published.set(id, { source, file, containerLink });
    });
  }

  /** Links the runtime's new file after a rotation. The previous one stays as ATTEMPT.log.1. */
  followRotation(id: string): Promise<void> {
    return this.#serially(async () => {
      const log = this.#published.get(id);
      if (log !== undefined) await this.#follow(log.source, log.file);
    });
  }

  /** Restores the links and folders. The next `followRotation` links the file. */
  repair(): Promise<void> {
    return this.#serially(async () => {
      for (const { file, containerLink } of this.#published.values()) {
        await this.#layout.link(containerLink, file);
        await this.#platform.files.mkdir(dirname(file), { recursive: true });
      }
    });
  }

  remove(id: string): Promise<void> {
    return this.#serially(async () => {
      this.#published.delete(id);
      const containerLink = await this.#platform.files.readlink(this.#recordOf(id)).catch(ignoring("ENOENT"));
      if (containerLink === undefined) return;
      const target = await this.#platform.files.readlink(containerLink).catch(ignoring("ENOENT", "EINVAL"));
      const file = resolve(dirname(containerLink), target ?? "");
      if (file.startsWith(`${this.#layout.pods}/`)) {
        for (const path of [file, rotatedFile(file)]) await this.#platform.files.rm(path, { force: true });
        for (const path of [dirname(file), dirname(dirname(file))]) {
          if (path !== this.#layout.pods) await this.#platform.files.rmdir(path).catch(ignoring("ENOENT", "ENOTEMPTY"));
        }
      }
      await this.#platform.files.rm(containerLink, { force: true });
      await this.#platform.files.rm(this.#recordOf(id), { force: true });
    });
  }

  async #follow(source: string, file: string): Promise<void> {
    const [current, linked] = await Promise.all(
      [source, file].map((path) => this.#platform.files.lstat(path, { bigint: true }).catch(ignoring("ENOENT"))),
    );
    if (current === undefined || linked?.isSymbolicLink() === true || linked?.ino === current.ino) return;
    if (linked !== undefined) await this.#platform.files.rename(file, rotatedFile(file));
    try {
      await this.#platform.files.link(source, file);
    } catch (error) {
      const { code } = error as NodeJS.ErrnoException;
      if (code === "ENOENT") return;
      if (code !== "EXDEV") throw error;
      const isSameDevice = (await this.#platform.files.stat(dirname(file), { bigint: true })).dev === current.dev;
      if (isSameDevice && (await this.#options.linkAcrossMounts?.(source, file)) === true) return;
      await this.#platform.files.symlink(source, file);
      if (!this.#reportedSymbolic) this.#options.onSymbolicLinks?.(dirname(dirname(source)));
      this.#reportedSymbolic = true;
    }
  }

  #recordOf(id: string): string {
    return confinedNames(this.#options.stateDir, id);
  }
}

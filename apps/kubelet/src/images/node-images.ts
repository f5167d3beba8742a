// The images of a node as a whole: their list, the registries' file and the images folder. The code for the last two is
// loaded only on a node that has them.
import { join } from "node:path";
import { messageOf } from "@triarch/base";
import type { ImageStore, NodeRuntime } from "@triarch/cri";
import { hasCommand, importMarkerName, localImage } from "@triarch/machine";
import type { Platform } from "@triarch/platform";
import type { Logger } from "@triarch/telemetry";
import { SerialTask } from "../model/serial-task.ts";
import type { ImageFolder } from "./image-folder.ts";
import { ImageList } from "./image-list.ts";
import type { RegistryPuller } from "./registry-puller.ts";
import { pullWithRuntime, type Pull } from "./runtime-pull.ts";

export interface ImageSettings {
  readonly privateRegistry?: string | undefined;
  readonly imagesDir?: string | undefined;
  readonly statusImagesMax?: number | undefined;
}

interface NodeImagesOptions extends ImageSettings {
  readonly runtime: NodeRuntime;
  readonly store: ImageStore;
  readonly architecture: string;
  readonly dataDir: string;
  readonly logger: Pick<Logger, "info" | "warn">;
  /** The list or the problems have changed. */
  readonly changed: () => void;
}

const scanPeriodMs = 10_000;
/** Others are reported once these are solved. */
const problemsMax = 5;
const problemLengthMax = 1_000;

export class NodeImages {
  readonly list: ImageList;
  readonly #platform: Platform;
  readonly #options: NodeImagesOptions;
  readonly #scans: SerialTask;
  readonly #closed = new AbortController();
  readonly #problems: Record<"loader" | "folder", readonly string[]> = { loader: [], folder: [] };
  readonly #warn = (message: string): void => this.#options.logger.warn({}, message);
  #puller: RegistryPuller | undefined;
  #folder: ImageFolder | undefined;
  #hasLoader = false;
  #markedAtMs: number | undefined;

  constructor(platform: Platform, options: NodeImagesOptions) {
    this.#platform = platform;
    this.#options = options;
    this.list = new ImageList(platform.timers, { ...options, warn: this.#warn });
    this.#scans = new SerialTask(platform.timers, () => this.#scan());
  }

  /** One on each line, with its remedy. */
  get problems(): string | undefined {
    const all = Object.values(this.#problems).flat().slice(0, problemsMax);
    return all.map((problem) => problem.replaceAll(/\s+/g, " ").slice(0, problemLengthMax)).join("\n") || undefined;
  }

  /** Reads its files. @throws Error if the registries' file is unusable, because pulls would bypass the mirrors */
  async open(): Promise<void> {
    const { privateRegistry: file, imagesDir } = this.#options;
    const { files } = this.#platform;
    // Its images are protected from the first collection on.
    if (imagesDir && files.existsSync(this.#recordFile)) await this.#openFolder(imagesDir);
    if (!file) return;
    const registries = (await import("@triarch/registries")).unpackRegistries(await files.readFile(file));
    if (registries === undefined)
      throw new Error(`cannot use ${file}; run \`triarch config set private-registry FILE\``);
    const { RegistryPuller } = await import("./registry-puller.ts");
    this.#puller = new RegistryPuller(this.#platform, { ...this.#options, registries, warn: this.#warn });
  }

  start(): void {
    this.list.refresh();
    this.#scans.request();
  }

  close(): void {
    this.#closed.abort();
    this.list.close();
    void this.#scans.close();
  }

  isFromFolder(imageId: string): boolean {
    return this.#folder?.has(imageId) === true;
  }

  /** @returns the image's id */
  async pull(pull: Pull): Promise<string> {
    const id = await (this.#puller?.pull(pull) ?? pullWithRuntime(this.#options.runtime, pull));
    this.list.refresh();
    return id;
  }

  /**
   * The runtime would pull it without the registries' file.
   * @returns why that failed. The sandbox is tried anyway, because the runtime may use another image than it reports.
   */
  async provideSandboxImage(signal: AbortSignal): Promise<string | undefined> {
    if (this.#puller === undefined) return undefined;
    const { store, runtime } = this.#options;
    const image = await store.sandboxImage();
    if (image === undefined || image === localImage || (await runtime.imageId(image)) !== undefined) return undefined;
    try {
      await this.pull({ image, credentialsFor: () => Promise.resolve([]), signal });
      return undefined;
    } catch (error) {
      signal.throwIfAborted();
      return `failed to pull the sandbox image "${image}": ${messageOf(error)}`;
    }
  }

  get #recordFile(): string {
    return join(this.#options.dataDir, "imported-images.json");
  }

  async #scan(): Promise<number> {
    const { dataDir, imagesDir } = this.#options;
    const marker = await this.#platform.files.stat(join(dataDir, importMarkerName)).catch(() => undefined);
    if (marker?.mtimeMs !== this.#markedAtMs) this.list.refresh();
    this.#markedAtMs = marker?.mtimeMs;
    try {
      await this.#checkLoader();
      if (imagesDir) await this.#scanFolder(imagesDir);
    } catch (error) {
      this.#report("folder", [`cannot read the images folder: ${messageOf(error)}`]);
    }
    return scanPeriodMs;
  }

  async #checkLoader(): Promise<void> {
    const { loader } = this.#options.store;
    if (loader === undefined || this.#hasLoader || (this.#puller ?? this.#folder) === undefined) return;
    this.#hasLoader = await hasCommand(loader, { platform: this.#platform });
    const problem = `private-registry and the images folder need the program ${loader}; install it`;
    this.#report("loader", this.#hasLoader ? [] : [problem]);
  }

  async #scanFolder(path: string): Promise<void> {
    const entries = await this.#platform.files.readdir(path).catch((error: NodeJS.ErrnoException) => {
      if (error.code === "ENOENT") return [];
      throw error;
    });
    if (entries.length > 0 && this.#folder === undefined) await this.#openFolder(path);
    await this.#folder?.scan(entries);
    this.#report("folder", this.#folder?.problems ?? []);
  }

  async #openFolder(folder: string): Promise<void> {
    const { ImageFolder } = await import("./image-folder.ts");
    this.#folder = new ImageFolder(this.#platform, {
      ...this.#options,
      folder,
      recordFile: this.#recordFile,
      signal: this.#closed.signal,
      imported: (file) => {
        this.#options.logger.info({ file }, "imported an archive of images");
        this.list.refresh();
      },
    });
    await this.#folder.loadRecord();
  }

  #report(part: "loader" | "folder", problems: readonly string[]): void {
    const previous = this.#problems[part];
    if (problems.join() === previous.join() || this.#closed.signal.aborted) return;
    this.#problems[part] = problems;
    for (const problem of problems) if (!previous.includes(problem)) this.#warn(problem);
    this.#options.changed();
  }
}

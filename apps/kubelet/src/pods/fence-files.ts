// The files that the kubelet shares with its guard. They are on tmpfs, so a disk that hangs cannot make either act on an old one.
import { join } from "node:path";
import {
  formatPodChoices,
  guardFolder,
  parsePermit,
  parsePodChoices,
  permitFiles,
  type Permit,
  type PodChoices,
} from "@triarch/failover";
import { copyOf, LiveFiles, removeLiveFiles, WriteBehind } from "@triarch/machine";
import type { Platform } from "@triarch/platform";

export class FenceFiles {
  readonly #platform: Platform;
  readonly #folder: string;
  readonly #live: LiveFiles<typeof permitFiles.permit | typeof permitFiles.pods>;
  /** The copy only saves the next boot or an earlier release a wait for the API, so its failure is ignored. */
  readonly #copy = new WriteBehind(() => this.#writeCopy().catch(() => undefined));
  #choicesText = "";

  constructor(platform: Platform, folder: string) {
    this.#platform = platform;
    this.#folder = folder;
    this.#live = new LiveFiles(platform, folder, [permitFiles.permit, permitFiles.pods]);
  }

  readPermit(): Permit | undefined {
    return parsePermit(this.#live.read(permitFiles.permit));
  }

  readChoices(): PodChoices | undefined {
    return parsePodChoices(this.#live.read(permitFiles.pods));
  }

  /** @throws Error if the guard cannot learn of them */
  writeChoices(choices: PodChoices, local: readonly string[]): void {
    const text = formatPodChoices(choices, local);
    this.#live.write(permitFiles.pods, text);
    this.#choicesText = text;
    void this.#copy.request();
  }

  async #writeCopy(): Promise<void> {
    const { files } = this.#platform;
    const file = join(this.#folder, permitFiles.pods);
    await files.mkdir(this.#folder, { recursive: true, mode: 0o700 });
    await files.writeFile(`${file}.new`, copyOf(this.#choicesText), { mode: 0o600 });
    await files.rename(`${file}.new`, file);
  }
}

export async function removeFenceFiles(platform: Platform, dataDir: string): Promise<void> {
  const folder = join(dataDir, guardFolder);
  await removeLiveFiles(platform, folder);
  await platform.files.rm(folder, { recursive: true, force: true });
}

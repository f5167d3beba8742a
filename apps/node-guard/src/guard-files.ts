// The guard's permit and memory, and the kubelet's list of pods. After the constructor, no call here waits for the disk.
import {
  formatGuardMemory,
  formatPermit,
  parseGuardMemory,
  parseLocalPods,
  parsePermit,
  parsePodChoices,
  permitFiles,
  type GuardMemory,
  type Permit,
  type PodChoice,
  type PodChoices,
} from "@triarch/failover";
import { LiveFiles } from "@triarch/machine";
import type { Platform } from "@triarch/platform";
import type { Logger } from "@triarch/telemetry";
import { DiskCopies } from "./disk-copies.ts";

export class GuardFiles {
  readonly copies: DiskCopies;
  readonly #live: LiveFiles<(typeof permitFiles)[keyof typeof permitFiles]>;
  #choices: PodChoices | undefined;
  #choicesText: string | undefined;
  #permitText = "";
  #memoryText = "";

  constructor(platform: Platform, folder: string, logger: Logger) {
    this.#live = new LiveFiles(platform, folder, Object.values(permitFiles));
    this.copies = new DiskCopies(platform, folder, logger);
  }

  inherited(): { readonly permit: Permit | undefined; readonly memory: GuardMemory | undefined } {
    return {
      permit: parsePermit(this.#live.read(permitFiles.permit)),
      memory: parseGuardMemory(this.#live.read(permitFiles.memory)),
    };
  }

  /** @returns their uids, or undefined until the kubelet has listed all of its pods */
  podsThatAre(choice: PodChoice): readonly string[] | undefined {
    const text = this.#live.read(permitFiles.pods);
    if (text !== this.#choicesText) this.#choices = parsePodChoices(text) ?? this.#choices;
    this.#choicesText = text;
    return this.#choices && [...this.#choices].filter((entry) => entry[1] === choice).map(([uid]) => uid);
  }

  /** As of the last call of `podsThatAre`. */
  get localPods(): readonly string[] {
    return parseLocalPods(this.#choicesText ?? "");
  }

  writePermit(permit: Permit): void {
    const text = formatPermit(permit);
    if (text === this.#permitText) return;
    this.copies.setPermit(permit);
    this.#live.write(permitFiles.permit, text);
    this.#permitText = text;
  }

  /** If tmpfs is full, the next guard starts from the copy, as after a reboot. */
  writeMemory(memory: GuardMemory): void {
    const text = formatGuardMemory(memory);
    if (text === this.#memoryText) return;
    this.copies.setMemory(memory);
    try {
      this.#live.write(permitFiles.memory, text);
      this.#memoryText = text;
    } catch {
      this.#live.remove(permitFiles.memory);
      this.#memoryText = "";
    }
  }
}

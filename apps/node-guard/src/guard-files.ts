// The guard's folder: its permit and its memory, and the kubelet's list of pods.
import { join } from "node:path";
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
import { writePrivateFile } from "@triarch/pki/internal";
import type { Platform } from "@triarch/platform";

export class GuardFiles {
  readonly #platform: Platform;
  readonly #folder: string;
  #choices: PodChoices | undefined;
  #choicesText: string | undefined;
  #permitText = "";
  #memoryText = "";
  #saving: Promise<void> | undefined;

  constructor(platform: Platform, folder: string) {
    this.#platform = platform;
    this.#folder = folder;
  }

  inherited(): { readonly permit: Permit | undefined; readonly memory: GuardMemory | undefined } {
    return {
      permit: parsePermit(this.#read(permitFiles.permit)),
      memory: parseGuardMemory(this.#read(permitFiles.memory)),
    };
  }

  /** @returns their uids, or undefined until the kubelet has listed all of its pods */
  podsThatAre(choice: PodChoice): readonly string[] | undefined {
    const text = this.#read(permitFiles.pods);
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
    const { files } = this.#platform;
    const file = join(this.#folder, permitFiles.permit);
    const exists = files.existsSync(file);
    if (!exists) files.mkdirSync(this.#folder, { recursive: true, mode: 0o700 });
    files.writeFileSync(file, text, { flag: exists ? "r+" : "w", mode: 0o600 });
    this.#permitText = text;
  }

  /** Callers that arrive during a write share the next one. */
  async saveMemory(current: () => GuardMemory): Promise<void> {
    await this.#saving?.catch(() => undefined);
    this.#saving ??= this.#replaceMemory(formatGuardMemory(current())).finally(() => (this.#saving = undefined));
    await this.#saving;
  }

  /** A full disk must not prevent a release. It can still empty the file, after which the next guard begins a new run. */
  async #replaceMemory(text: string): Promise<void> {
    if (text === this.#memoryText) return;
    const platform = this.#platform;
    const file = join(this.#folder, permitFiles.memory);
    try {
      await writePrivateFile(file, text, { mode: 0o600, platform });
    } catch {
      if (platform.files.existsSync(file)) await platform.files.writeFile(file, "", { flush: true });
    }
    this.#memoryText = text;
  }

  #read(name: string): string {
    try {
      return this.#platform.files.readFileSync(join(this.#folder, name), "utf8");
    } catch {
      return "";
    }
  }
}

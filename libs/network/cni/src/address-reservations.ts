// Keeps addresses of the built-in network from being handed out. host-local has a file for each address in use, named
// after it, and skips an address whose file it cannot create. An empty folder of that name therefore withholds one. It is
// created and removed in one step, and host-local never releases it.
import { isIP } from "node:net";
import { join } from "node:path";
import { ignoreMissing } from "@triarch/base";
import type { Platform } from "@triarch/platform";
import { builtInNetworkName } from "./network-list.ts";

export class AddressReservations {
  readonly #files: Platform["files"];
  readonly #folder: string;

  /** @param stateDir as in `PodNetworkOptions` */
  constructor({ files }: Pick<Platform, "files">, stateDir: string) {
    this.#files = files;
    this.#folder = join(stateDir, "addresses", builtInNetworkName);
  }

  /** The addresses that are in use or withheld. After a reboot, they are those of the pods from before it. */
  async list(): Promise<string[]> {
    return (await this.#entries()).map(({ name }) => name);
  }

  /** Withholds exactly these, except for those that a sandbox has. Calls must not overlap. */
  async withhold(addresses: ReadonlySet<string>): Promise<void> {
    const entries = await this.#entries();
    for (const entry of entries) {
      if (entry.isDirectory() && !addresses.has(entry.name))
        await this.#files.rmdir(join(this.#folder, entry.name)).catch(ignoreMissing);
    }
    const present = new Set(entries.map(({ name }) => name));
    for (const address of addresses) {
      if (present.has(address) || isIP(address) === 0) continue;
      await this.#files.mkdir(join(this.#folder, address), { recursive: true }).catch(ignoreExisting);
    }
  }

  async #entries() {
    const entries = await this.#files.readdir(this.#folder, { withFileTypes: true }).catch(ignoreMissing);
    return (entries ?? []).filter(({ name }) => isIP(name) !== 0);
  }
}

/** host-local has handed the address out meanwhile. */
function ignoreExisting(error: NodeJS.ErrnoException): void {
  if (error.code !== "EEXIST") throw error;
}

// The directories and buckets that the gateway has open, and which of them has a repository.
import type { Platform } from "@triarch/platform";
import type { Place, Places } from "../orders.ts";
import { DirectoryObjects } from "./directory-objects.ts";
import type { Objects } from "./objects.ts";

/** Beyond this, the oldest is closed, and its requests fail. */
const openMax = 16;
/** Credentials are read again after this time. */
const reopenMs = 10 * 60_000;

export class Destinations {
  readonly #platform: Platform;
  readonly #open = new Map<string, Promise<Objects>>();

  constructor(platform: Platform) {
    this.#platform = platform;
  }

  objectsAt(place: Place): Promise<Objects> {
    const key = JSON.stringify([place, Math.floor(this.#platform.clock.monotonicMs() / reopenMs)]);
    const known = this.#open.get(key);
    if (known !== undefined) return known;
    const opening = this.#openAt(place);
    opening.catch(() => this.#open.delete(key));
    this.#open.set(key, opening);
    for (const [oldKey, old] of [...this.#open].slice(0, -openMax)) {
      this.#open.delete(oldKey);
      old.then((objects) => objects[Symbol.dispose]()).catch(() => undefined);
    }
    return opening;
  }

  /**
   * Tries the own destination, and then each source.
   * @returns undefined only if all have responded, and none has it. @throws the first failure otherwise
   */
  async find<Found>(
    { own, sources, skipsFailures }: Places,
    look: (objects: Objects, place: Place) => Promise<Found | undefined>,
  ): Promise<Found | undefined> {
    const failures: unknown[] = [];
    for (const place of own === undefined ? sources : [own, ...sources]) {
      try {
        const found = await look(await this.objectsAt(place), place);
        if (found !== undefined) return found;
      } catch (error) {
        if (place === own && !skipsFailures) throw error;
        failures.push(error);
      }
    }
    if (failures.length > 0) throw failures[0];
    return undefined;
  }

  async #openAt(place: Place): Promise<Objects> {
    const { destination, clusterId } = place;
    if (destination.kind === "directory") return new DirectoryObjects(this.#platform, destination.path, place);
    return (await import("./bucket-objects.ts")).BucketObjects.open(this.#platform, destination.s3, clusterId);
  }
}

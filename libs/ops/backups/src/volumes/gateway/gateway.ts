// Carries out the API thread's orders on the destinations.
import type { IncomingMessage, ServerResponse } from "node:http";
import { isRepositoryName } from "@triarch/apimachinery";
import { assertDefined } from "@triarch/base";
import type { Platform } from "@triarch/platform";
import { locationOf } from "../../policy/volumes.ts";
import { fileNames, type Copy } from "../names.ts";
import {
  rejection,
  type GatewayCalls,
  type ListedRepository,
  type OwnRepository,
  type Place,
  type ResticOrder,
} from "../orders.ts";
import { derivedPassword } from "../passwords.ts";
import { Destinations } from "./destinations.ts";
import type { Objects } from "./objects.ts";
import { initialFiles } from "./own-restic.ts";
import { applyRetention } from "./prune.ts";
import { RepositoryFolder } from "./repository-folder.ts";
import { serveRestic } from "./restic-protocol.ts";

type Order<Name extends keyof GatewayCalls> = Parameters<GatewayCalls[Name]>[0];
type Result<Name extends keyof GatewayCalls> = ReturnType<GatewayCalls[Name]>;

/** Beyond this, the oldest is forgotten. */
const locatedMax = 256;
/** Another server may create the own repository, which then replaces the source's. */
const locatedMsMax = { own: 60_000, source: 5_000 };

export class Gateway implements GatewayCalls {
  readonly #platform: Platform;
  readonly #stopping: AbortSignal;
  readonly #destinations: Destinations;
  readonly #located = new Map<string, { readonly place: Place; readonly isOwn: boolean; readonly untilMs: number }>();
  /** `restic init` needs 60 MB, so they take turns. The bound on orders limits how many wait. */
  #initTurn: Promise<unknown> = Promise.resolve();

  /** @param stopping ends the runs of restic */
  constructor(platform: Platform, stopping: AbortSignal) {
    this.#platform = platform;
    this.#stopping = stopping;
    this.#destinations = new Destinations(platform);
  }

  async open({ repository, keys, maySeal, ...places }: Order<"open">): Result<"open"> {
    let ownCopies: readonly Copy[] | undefined;
    const found = await this.#destinations.find(places, async (objects, place) => {
      const folder = await RepositoryFolder.read(objects, { clusterId: place.clusterId, repository });
      const isOwn = place === places.own;
      const isSave = isOwn && maySeal;
      const copies = !folder.exists ? undefined : isSave ? await folder.checkBeforeSave() : folder.copies;
      if (isOwn) ownCopies = copies ?? [];
      if (copies === undefined) return undefined;
      if (isSave) await folder.seal(keys);
      return { password: await folder.password(keys), copies, isOwn };
    });
    for (const key of this.#located.keys()) if (key.startsWith(`${repository} `)) this.#located.delete(key);
    return { found, ownCopies };
  }

  async prepare({ place: { clusterId }, repository, keys, keyName }: Order<"prepare">): Result<"prepare"> {
    const password = assertDefined(derivedPassword(keys, [keyName], { clusterId, repository }), "the key is given");
    const files = this.#initTurn.then(() => initialFiles(this.#platform, password, this.#stopping));
    this.#initTurn = files.catch(() => undefined);
    return { keyName, files: await files };
  }

  async create(order: Order<"create">): Result<"create"> {
    await (await this.#folder(order)).create(order.keys, order.prepared);
    return {};
  }

  async commit(order: Order<"commit">): Result<"commit"> {
    const folder = await this.#folder(order);
    const newest = await folder.commit(order.commit, this.#platform.clock.nowMs());
    if (order.shape !== undefined) await folder.recordShape(order.shape);
    return newest;
  }

  async claim({ claim, ...places }: Order<"claim">): Result<"claim"> {
    const found = new Map<string, ListedRepository>();
    let location: string | undefined;
    const collect = async (objects: Objects, { clusterId, destination }: Place): Promise<undefined> => {
      for (const repository of await foldersBelow(objects, [claim])) {
        if (found.has(repository) || !isRepositoryName(repository)) continue;
        const folder = await RepositoryFolder.read(objects, { clusterId, repository });
        if (folder.exists)
          found.set(repository, { name: repository, copies: folder.copies, shape: await folder.shape() });
      }
      if (found.size > 0) location ??= locationOf(destination);
    };
    await this.#destinations.find(places, collect).catch((error: unknown) => {
      if (found.size === 0) throw error;
    });
    const first = places.own ?? places.sources[0];
    const repositories = [...found.values()];
    return { location: location ?? (first && locationOf(first.destination)), repositories };
  }

  async repositories({ place }: Order<"repositories">): Result<"repositories"> {
    const objects = await this.#destinations.objectsAt(place);
    const claims = await foldersBelow(objects, (await objects.list("", "flat")).folders);
    return (await foldersBelow(objects, claims)).filter(isRepositoryName);
  }

  async upkeep(order: Order<"upkeep">): Result<"upkeep"> {
    const folder = await this.#folder(order);
    if (folder.exists) await folder.seal(order.keys);
    return { removedCopies: await applyRetention(this.#platform, folder, order, this.#stopping) };
  }

  async restic(order: ResticOrder, request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { repository, target, mayAppend } = order;
    const { place, isOwn } = await this.#locate(order);
    const right = mayAppend && isOwn ? "append" : "read";
    const objects = await this.#destinations.objectsAt(place);
    await serveRestic({ objects, repository, target, right, clock: this.#platform.clock }, request, response);
  }

  async #locate({ repository, own, sources, skipsFailures }: ResticOrder) {
    const [key, nowMs] = [
      `${repository} ${JSON.stringify([own, sources, skipsFailures])}`,
      this.#platform.clock.monotonicMs(),
    ];
    const known = this.#located.get(key);
    if (known !== undefined && nowMs < known.untilMs) return known;
    const place = await this.#destinations.find(
      { own, sources, skipsFailures },
      async (objects, candidate) => (await objects.stat(`${repository}/${fileNames.config}`)) && candidate,
    );
    if (place === undefined) throw rejection(404, `the backups have no repository ${repository}`);
    const located = { place, isOwn: place === own, untilMs: nowMs + locatedMsMax[place === own ? "own" : "source"] };
    this.#located.delete(key);
    this.#located.set(key, located);
    for (const oldKey of [...this.#located.keys()].slice(0, -locatedMax)) this.#located.delete(oldKey);
    return located;
  }

  async #folder({ place, repository }: OwnRepository): Promise<RepositoryFolder> {
    return RepositoryFolder.read(await this.#destinations.objectsAt(place), { clusterId: place.clusterId, repository });
  }
}

async function foldersBelow(objects: Objects, parents: readonly string[]): Promise<string[]> {
  const found: string[] = [];
  for (const parent of parents)
    for (const name of (await objects.list(`${parent}/`, "flat")).folders) found.push(`${parent}/${name}`);
  return found;
}

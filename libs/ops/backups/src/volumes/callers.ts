// Authorizes the callers of the volumes' routes, and bounds their requests.
import { tooManyRequests, StatusError, typed, type PersistentVolume } from "@triarch/apimachinery";
import { readAllPermission, rightThrough } from "./authorization.ts";
import type { Route } from "./names.ts";
import { rejection } from "./orders.ts";
import type { ReadKind, VolumeRequest, VolumeServer } from "./server.ts";

export type Grant =
  /** The caller's node holds `volume`, whose repository this is. */
  { readonly right: "append"; readonly volume: PersistentVolume } | { readonly right: "read"; readonly volume?: never };

/** A run of restic has five connections, and one for its lock. Each request holds about 2 MiB. Further ones get 429. */
const callerRequestsMax = 24;
const requestsMax = 64;
/** Beyond this, the oldest is forgotten. */
const hintsMax = 256;

export class Callers {
  readonly #objects: VolumeServer["objects"];
  readonly #counts = new Map<string, number>();
  /** For a node and a repository: the volume whose request last named it. It spares a scan, and grants nothing. */
  readonly #hints = new Map<string, string>();
  #total = 0;

  constructor(objects: VolumeServer["objects"]) {
    this.#objects = objects;
  }

  /** Runs before the request is counted, so that other users cannot take the nodes' places. @throws StatusError 403 */
  async requireKnown(request: VolumeRequest): Promise<void> {
    if (request.nodeName !== undefined || (await request.hasPermission(readAllPermission))) return;
    const { verb, resource, apiGroup } = readAllPermission;
    const permission = `the verb "${verb}" on ${resource}.${apiGroup}`;
    throw rejection(403, `user "${request.userName}" cannot read the backups of volumes, which needs ${permission}`);
  }

  /** @returns what ends the request. @throws StatusError 429 */
  enter({ userName }: VolumeRequest): () => void {
    const count = this.#counts.get(userName) ?? 0;
    if (count >= callerRequestsMax || this.#total >= requestsMax)
      throw new StatusError(tooManyRequests("too many transfers of volumes are in flight; retry later"));
    this.#counts.set(userName, count + 1);
    this.#total += 1;
    let hasLeft = false;
    return () => {
      if (hasLeft) return;
      hasLeft = true;
      const left = (this.#counts.get(userName) ?? 1) - 1;
      if (left === 0) this.#counts.delete(userName);
      else this.#counts.set(userName, left);
      this.#total -= 1;
    };
  }

  /** Follows `requireKnown`. A password or a commit never rests on a cache that may be behind. @throws StatusError 403 */
  async grant({ nodeName }: VolumeRequest, route: Route): Promise<Grant> {
    if (nodeName === undefined) return { right: "read" };
    if (route.kind === "claim") throw rejection(403, "a node cannot list the backups of a claim");
    const { repository } = route;
    const cached = route.kind === "restic" ? await this.#ofNode(nodeName, repository, "cached") : undefined;
    const grant = cached ?? (await this.#ofNode(nodeName, repository, "linearizable"));
    if (grant !== undefined) return grant;
    throw rejection(403, `node "${nodeName}" neither holds the volume of ${repository} nor has to restore from it`);
  }

  async #ofNode(nodeName: string, repository: string, read: ReadKind): Promise<Grant | undefined> {
    const hintKey = `${nodeName} ${repository}`;
    for (const name of [repository.split("/")[2], this.#hints.get(hintKey)]) {
      const object = name === undefined ? undefined : await this.#objects.get("persistentvolumes", "", name, read);
      const volume = typed<PersistentVolume>(object ?? {});
      const right = rightThrough(volume, nodeName, repository);
      if (right !== undefined) return right === "append" ? { right, volume } : { right: "read" };
    }
    this.#hints.delete(hintKey);
    const restoring = (await this.#objects.list("persistentvolumes", read))
      .map((object) => typed<PersistentVolume>(object))
      .find((volume) => rightThrough(volume, nodeName, repository) !== undefined);
    if (restoring === undefined) return undefined;
    this.#hints.set(hintKey, restoring.metadata?.name ?? "");
    for (const oldKey of [...this.#hints.keys()].slice(0, -hintsMax)) this.#hints.delete(oldKey);
    return { right: "read" };
  }
}

// Serves `backupRoutes` on the API thread. It decides, and the gateway does all that touches a destination.
import { Readable } from "node:stream";
import { jsonObjectOf, methodNotAllowed, pathNotFound, StatusError, volumeShapeOf } from "@triarch/apimachinery";
import type { ClaimRepositories, RepositoryAccess } from "@triarch/apimachinery";
import { messageOf } from "@triarch/base";
import type { Platform } from "@triarch/platform";
import { backupKeys, decodeRecord, encodeRecord } from "../policy/records.ts";
import { locationOf } from "../policy/volumes.ts";
import { allowsResticRequest, restoredRepositoryOf } from "./authorization.ts";
import { Callers, type Grant } from "./callers.ts";
import type { GatewayProcess } from "./gateway-process.ts";
import { parseRoute, savedCopyOf, type Route } from "./names.ts";
import { objectBytesMax, rejection, type NewRepository, type OwnRepository, type Places } from "./orders.ts";
import { correctRecord, parseCommit, recordCommit } from "./saved-records.ts";
import type { VolumeRequest, VolumeResponse, VolumeServer } from "./server.ts";
import type { SettingsReader, VolumeSettings } from "./settings.ts";

export interface VolumeParts {
  readonly platform: Platform;
  readonly server: VolumeServer;
  readonly settings: SettingsReader;
  readonly gateway: GatewayProcess;
}

const jsonBytesMax = 4_096;
/** For a request other than restic's, with its body. */
const requestMsMax = 120_000;

export class VolumeRoutes {
  readonly #parts: VolumeParts;
  readonly #callers: Callers;

  constructor(parts: VolumeParts) {
    this.#parts = parts;
    this.#callers = new Callers(parts.server.objects);
  }

  /** @throws StatusError */
  async handle(request: VolumeRequest): Promise<VolumeResponse> {
    let leave = (): void => undefined;
    try {
      await this.#callers.requireKnown(request);
      const route = parseRoute(request.path);
      if (route === undefined) throw new StatusError(pathNotFound());
      leave = this.#callers.enter(request);
      const response = await this.#serve(request, route, await this.#callers.grant(request, route));
      if (request.signal.aborted) leave();
      else request.signal.addEventListener("abort", leave, { once: true });
      response.body.once("close", leave);
      return response;
    } catch (error) {
      leave();
      request.body.resume();
      throw error instanceof StatusError ? error : rejection(503, `cannot reach the backups: ${messageOf(error)}`);
    }
  }

  async #serve(request: VolumeRequest, route: Route, grant: Grant): Promise<VolumeResponse> {
    if (route.kind === "restic") return this.#restic(request, route, grant);
    if (request.method !== (route.kind === "claim" ? "GET" : "POST")) throw new StatusError(methodNotAllowed());
    // The gateway's work does not end with the client, so neither does the request's place among the caller's.
    const signal = this.#parts.platform.timers.timeout(requestMsMax);
    const body = route.kind === "claim" ? {} : await readJson(request.body, AbortSignal.any([request.signal, signal]));
    const isWrite = route.kind === "copies" || body["purpose"] === "save";
    if (isWrite && grant.right !== "append") throw rejection(403, "only the node that holds a volume can save it");
    request.onAuthorized();
    const settings = await this.#parts.settings.read("linearizable");
    if (route.kind === "claim") return jsonResponse(await this.#claim(settings, route.claim, signal));
    const call = { settings, repository: route.repository, grant, signal };
    if (route.kind === "copies") return jsonResponse(await this.#commit(call, body));
    if (!isWrite && body["purpose"] !== "restore") throw rejection(400, 'the purpose must be "save" or "restore"');
    return jsonResponse(await (isWrite ? this.#openToSave(call) : this.#openToRestore(call)));
  }

  async #restic(request: VolumeRequest, route: Route & { kind: "restic" }, grant: Grant): Promise<VolumeResponse> {
    const { method, signal } = request;
    const { repository, target } = route;
    if (!allowsResticRequest(grant.right, method, target))
      throw rejection(403, `only the volume's node can add to ${repository}, and nothing but a lock can be deleted`);
    request.onAuthorized();
    const settings = await this.#parts.settings.read("cached");
    const isRead = method === "GET" || method === "HEAD";
    const places = isRead ? placesOf(settings, grant) : onlyAt(requireSaving(settings));
    const { range, "content-length": length = "0" } = request.headers;
    if (Number(length) > objectBytesMax) throw rejection(413, `an object may have at most ${objectBytesMax} bytes`);
    const hasBody = method === "POST" && Number(length) > 0;
    const mayAppend = grant.right === "append" && settings.saving.location !== undefined;
    const response = await this.#parts.gateway.restic(
      { ...places, repository, target, mayAppend },
      {
        method,
        headers: { ...(range !== undefined && { range }), "content-length": hasBody ? length : 0 },
        body: hasBody ? request.body : undefined,
        signal,
      },
    );
    const headers = ["content-type", "content-length", "content-range"].flatMap((name) => {
      const value = response.headers[name];
      return typeof value === "string" ? [[name, value] as const] : [];
    });
    return { statusCode: response.statusCode ?? 503, headers: Object.fromEntries(headers), body: response };
  }

  async #claim(settings: VolumeSettings, claim: string, signal: AbortSignal): Promise<ClaimRepositories> {
    const places = placesOf(settings, { right: "read" });
    if (isEmpty(places)) return { repositories: [] };
    const { location, repositories } = await this.#parts.gateway.call("claim", { ...places, claim }, signal);
    return {
      location,
      repositories: repositories.map(({ name, copies, shape }) => ({ name, copies: copies.map(savedCopyOf), shape })),
    };
  }

  async #openToRestore(call: RepositoryCall): Promise<RepositoryAccess> {
    const places = placesOf(call.settings, call.grant);
    return isEmpty(places) ? { kind: "off", reason: "noDestination" } : this.#open(call, places, false);
  }

  async #openToSave(call: RepositoryCall): Promise<RepositoryAccess> {
    const { settings, repository } = call;
    if (settings.saving.reason !== undefined) return { kind: "off", reason: settings.saving.reason };
    const place = requireSaving(settings);
    const existing = await this.#open(call, onlyAt(place), true);
    if (existing.kind === "open") return existing;
    await this.#create(call, { place, repository });
    const created = await this.#open(call, onlyAt(place), true);
    if (created.kind === "open") return created;
    throw rejection(503, `${locationOf(place.destination)} does not list the repository that was just created`);
  }

  async #open(call: RepositoryCall, places: Places, maySeal: boolean): Promise<RepositoryAccess> {
    const { settings, repository, grant, signal } = call;
    const { gateway, server } = this.#parts;
    const keys = await this.#parts.settings.keys(settings);
    const { found, ownCopies: copies } = await gateway.call("open", { ...places, repository, keys, maySeal }, signal);
    if (grant.volume !== undefined && copies !== undefined && places.own !== undefined)
      await correctRecord(server.objects, grant.volume, { copies, location: locationOf(places.own.destination) });
    if (found === undefined) return { kind: "absent" };
    return { kind: "open", password: found.password, copies: found.copies.map(savedCopyOf) };
  }

  /**
   * Two runs of `restic init` give different master keys, and not every bucket can reject the second writer. So the store
   * chooses one result, which any server then writes. It is encrypted with the repository's password.
   */
  async #create({ settings, signal }: RepositoryCall, own: OwnRepository): Promise<void> {
    const { gateway, server } = this.#parts;
    const { keys, keyName } = await this.#parts.settings.durableKey(settings, signal);
    const key = backupKeys.newRepository(own.repository);
    if ((await server.store.get(key)).rows.length === 0) {
      const value = encodeRecord(await gateway.call("prepare", { ...own, keys, keyName }, signal));
      await server.store.put({ key, value, expectedModRevision: 0 });
    }
    const [row] = (await server.store.get(key)).rows;
    const prepared = decodeRecord<NewRepository>(row?.value);
    if (row === undefined || prepared === undefined) return; // Another server has finished it.
    await gateway.call("create", { ...own, keys, prepared }, signal);
    await server.store.delete({ key, expectedModRevision: row.modRevision });
  }

  async #commit(call: RepositoryCall, body: Readonly<Record<string, unknown>>): Promise<object> {
    const { settings, repository, grant, signal } = call;
    const { gateway, server, platform } = this.#parts;
    const [commit, place] = [parseCommit(body, platform.clock.nowMs()), requireSaving(settings)];
    const shape = grant.volume && volumeShapeOf(grant.volume);
    const newest = await gateway.call("commit", { place, repository, commit, shape }, signal);
    const location = locationOf(place.destination);
    if (grant.volume !== undefined) await recordCommit(server.objects, grant.volume, { commit, newest, location });
    return {};
  }
}

interface RepositoryCall {
  readonly settings: VolumeSettings;
  readonly repository: string;
  readonly grant: Grant;
  readonly signal: AbortSignal;
}

function placesOf({ own, sources }: VolumeSettings, { volume }: Grant): Places {
  return { own, sources, skipsFailures: volume === undefined || restoredRepositoryOf(volume) !== undefined };
}

function onlyAt(own: OwnRepository["place"]): Places {
  return { own, sources: [], skipsFailures: false };
}

function isEmpty({ own, sources }: Places): boolean {
  return own === undefined && sources.length === 0;
}

function requireSaving({ saving, own }: VolumeSettings): OwnRepository["place"] {
  if (saving.location !== undefined && own !== undefined) return own;
  throw rejection(403, "the backups of volumes are off; `triarch snapshot schedule` says why");
}

function readJson(body: Readable, signal: AbortSignal): Promise<Readonly<Record<string, unknown>>> {
  return new Promise((resolve, reject) => {
    let text = "";
    const cut = (): void => reject(rejection(400, "the request body did not arrive"));
    if (signal.aborted) return cut();
    signal.addEventListener("abort", cut, { once: true });
    body.on("error", cut).on("data", (chunk: Buffer) => {
      if (text.length + chunk.length <= jsonBytesMax) text += chunk.toString("latin1");
      else reject(rejection(413, `the request body may have at most ${jsonBytesMax} bytes`));
    });
    body.once("end", () => resolve(jsonObjectOf(text) ?? {}));
  });
}

function jsonResponse(value: object): VolumeResponse {
  const body = Readable.from([Buffer.from(JSON.stringify(value))]);
  return { statusCode: 200, headers: { "content-type": "application/json" }, body };
}

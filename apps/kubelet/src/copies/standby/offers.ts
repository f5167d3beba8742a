// Serves a standby's `ChangesRequest`. The API server has checked that the caller stands by for the volumes.
import type { ServerResponse } from "node:http";
import { holdingOf, parseChangesRequest, wordOf, type ChangesRequest } from "@triarch/apimachinery";
import { messageOf } from "@triarch/base";
import { capture, Outbox, shortageOf, VolumeError, type Changes, type Home } from "@triarch/volumes";
import type { CopiesContext } from "../copies-context.ts";
import type { KeptVolume } from "../kept-volume.ts";
import { whileStill } from "../stillness.ts";
import { writeBody } from "../write-body.ts";
import { frameOf, type Message, type Offer, type OfferedVolume } from "./frames.ts";
import type { Handovers } from "./handovers.ts";
import { stepTimeoutMs, type Shelves } from "./shelves.ts";

interface Member {
  readonly kept: KeptVolume;
  readonly home: Home;
  readonly since: string | undefined;
}

const waitingMs = 5_000;
/** For the pods' end. After that, the standby gets one more point meanwhile. */
const stopWaitMs = 20_000;
const pollMs = 20;
const preparationTimeoutMs = 1_200_000;

export class Offers {
  readonly #context: CopiesContext;
  readonly #shelves: Shelves;
  readonly #handovers: Handovers;
  /** By the folder of an outbox. A new request ends the one before, whose caller has given up. */
  readonly #running = new Map<string, AbortController>();

  constructor(context: CopiesContext, shelves: Shelves, handovers: Handovers) {
    this.#context = context;
    this.#shelves = shelves;
    this.#handovers = handovers;
  }

  /** @throws VolumeError before the response has begun */
  async serve(query: URLSearchParams, response: ServerResponse, gone: AbortSignal): Promise<void> {
    const [node, request] = [wordOf(query.get("node")), parseChangesRequest(query.get("request") ?? "")];
    if (node === undefined || request === undefined) throw new VolumeError("invalid", "it is no request for changes");
    if (request.isProbe) return void response.end();
    const members = request.volumes.map(({ name, since }) => this.#memberOf(name, since));
    const [keys, abort] = [members.map(({ kept }) => `${kept.name}/${node}/sent`), new AbortController()];
    for (const key of keys) {
      this.#running.get(key)?.abort(new VolumeError("unavailable", "a later request has replaced this one"));
      this.#running.set(key, abort);
    }
    const signal = AbortSignal.any([gone, abort.signal, ...members.map(({ kept }) => kept.signal)]);
    const say = (message: Message): void => void (response.destroyed || response.write(frameOf(message)));
    response.writeHead(200, { "content-type": "application/octet-stream" }).flushHeaders();
    using _waiting = this.#context.platform.timers.every(waitingMs, () => say({ kind: "waiting" }));
    const work = this.#shelves.inTurn(keys, () => this.#send({ node, request, members, signal }, response));
    await Promise.all(members.map(({ kept }) => kept.read(() => work))).catch((error: unknown) =>
      say({ kind: "failed", message: messageOf(error) }),
    );
    for (const key of keys) if (this.#running.get(key) === abort) this.#running.delete(key);
    response.end();
  }

  #memberOf(name: string, since: string | undefined): Member {
    const kept = this.#context.kept.get(name);
    if (kept?.home === undefined || holdingOf(kept.volume)?.handover?.phase === "arriving")
      throw new VolumeError("notFound", `${this.#context.nodeName} does not have its directory`);
    return { kept, home: kept.home, since };
  }

  async #send(
    given: { node: string; request: ChangesRequest; members: readonly Member[]; signal: AbortSignal },
    response: ServerResponse,
  ): Promise<void> {
    const { platform } = this.#context;
    const { node, members } = given;
    const stillness = await this.#awaitStop(members, given.request.finalFor, given.signal);
    const signal = AbortSignal.any([given.signal, ...(stillness ?? [])]);
    const isPooled = members.every(({ home }) => home.kind === "pooled");
    const state = stillness !== undefined ? "final" : isPooled ? "point" : "live";
    const parts = members.map((member) => ({ ...member, outbox: new Outbox(platform, member.home, node, signal) }));
    let isEmpty = false;
    try {
      const targets = await Promise.all(parts.map(({ outbox, since }) => outbox.begin(since)));
      const captured = state === "point" ? await this.#capture(members, targets, signal) : undefined;
      isEmpty = captured?.kind === "unchanged";
      const atMs = Math.floor(captured?.atMs ?? platform.clock.nowMs());
      const id = `${atMs}-${platform.random.bytes(8).toString("hex")}`;
      const [volumes, archives]: [OfferedVolume[], Changes[]] = [[], []];
      for (const { kept, home, since, outbox } of parts) {
        const source = ({ point: "captured", final: "still", live: "live" } as const)[state];
        const changes = isEmpty ? undefined : await outbox.pack(since, id, source);
        const { lineage, generation } = await this.#handovers.recordOf(kept, home);
        volumes.push({ name: kept.name, lineage, generation, ...(changes && { changes: summaryOf(kept, changes) }) });
        if (changes !== undefined) archives.push(changes);
      }
      signal.throwIfAborted();
      const offer: Offer = { kind: "offer", id, atMs, state, volumes };
      response.write(frameOf(offer));
      for (const changes of archives) await sendArchive(changes, response, signal);
    } catch (error) {
      // On a disk that has just filled up, writes fail and the clones are removed under a running transfer.
      if (state === "point") this.#requireRoom(members);
      throw error;
    } finally {
      const cleanUp = platform.timers.timeout(stepTimeoutMs);
      if (!isEmpty) await Promise.allSettled(parts.map(({ outbox }) => outbox.end(cleanUp)));
    }
  }

  /** @returns undefined unless the pods of all have ended for that handover */
  async #awaitStop(
    members: readonly Member[],
    id: string | undefined,
    signal: AbortSignal,
  ): Promise<readonly AbortSignal[] | undefined> {
    for (let waitedMs = 0; id !== undefined && waitedMs < stopWaitMs; waitedMs += pollMs) {
      const signals = members.flatMap(({ kept }) => this.#handovers.stillnessOf(kept, id) ?? []);
      if (signals.length === members.length) return signals;
      await this.#context.platform.timers.sleep(pollMs, { signal });
    }
    return undefined;
  }

  #capture(
    members: readonly Member[],
    volumes: Parameters<typeof capture>[1]["volumes"],
    given: AbortSignal,
  ): ReturnType<typeof capture> {
    const { platform, captures } = this.#context;
    this.#requireRoom(members);
    const signal = AbortSignal.any([given, platform.timers.timeout(preparationTimeoutMs)]);
    const claims = members.map(({ kept }) => kept.claim);
    return captures.run(members[0]?.kept.namespace ?? "", signal, () =>
      capture(platform, { volumes, signal, whileStill: (run) => whileStill(this.#context, claims, run, signal) }),
    );
  }

  #requireRoom(members: readonly Member[]): void {
    const { pools, nodeName } = this.#context;
    const spaces = members.flatMap(({ home }) => pools.get(home.root)?.space ?? []);
    if (spaces.some((space) => shortageOf(space) === "critical"))
      throw new VolumeError("noPoint", `the disk of ${nodeName} has no room for a point; enlarge it, or delete files`);
  }
}

/** The listing has the sizes of sparse files, so a whole volume is estimated by its use. */
function summaryOf({ usedBytes }: KeptVolume, { isPartial, sizeBytes, shape }: Changes) {
  return { isPartial, sizeBytes: isPartial ? sizeBytes : Math.min(sizeBytes, usedBytes || Infinity), shape };
}

async function sendArchive(changes: Changes, response: ServerResponse, signal: AbortSignal): Promise<void> {
  const opened = changes.open();
  using tar = opened.tar;
  async function* frames(chunks: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
    for await (const chunk of chunks) yield frameOf(chunk);
  }
  await writeBody(frames(tar.stdout), response, signal);
  await tar.succeeded(opened.codes);
  signal.throwIfAborted();
  response.write(frameOf({ kind: "end" }));
}

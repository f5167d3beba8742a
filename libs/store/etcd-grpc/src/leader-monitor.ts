// The `hasleader` header: a client that sends it does not want to wait on a partitioned member. An election is not a
// partition, so new calls are held and open streams stay open until the member has had no leader for a grace period.
import type { IncomingHttpHeaders } from "node:http2";
import type { EtcdServer } from "@triarch/etcd-server";
import type { Platform, PlatformTimer } from "@triarch/platform";
import { GrpcError, grpcCodes } from "./status.ts";

/** About three election timeouts. */
const leaderlessMsDefault = 1_500;

type Leadership =
  | { readonly kind: "known" | "lost" }
  /** `elected` resolves with false if the grace period ends first. */
  | { readonly kind: "electing"; readonly elected: PromiseWithResolvers<boolean>; readonly timer: PlatformTimer };

export class LeaderMonitor {
  readonly #platform: Platform;
  readonly #server: Pick<EtcdServer, "leaderId" | "onLeaderChange">;
  readonly #leaderlessMs: number;
  readonly #stop: () => void;
  readonly #streams = new Set<(error: GrpcError) => void>();
  #state: Leadership = { kind: "known" };

  /** @param options.leaderlessMs the grace period */
  constructor(
    platform: Platform,
    options: {
      readonly server: Pick<EtcdServer, "leaderId" | "onLeaderChange">;
      readonly leaderlessMs?: number | undefined;
    },
  ) {
    this.#platform = platform;
    this.#server = options.server;
    this.#leaderlessMs = options.leaderlessMs ?? leaderlessMsDefault;
    this.#stop = this.#server.onLeaderChange(() => this.#leaderChanged());
    this.#leaderChanged();
  }

  /**
   * @returns a promise if the call must wait for an election; it rejects with "no leader" after the grace period
   * @throws GrpcError "no leader" if the grace period is already over
   */
  admit(headers: IncomingHttpHeaders): Promise<void> | undefined {
    const state = this.#state;
    if (state.kind === "known" || !wantsLeader(headers)) return undefined;
    if (state.kind !== "electing") throw noLeader();
    return state.elected.promise.then((elected) => {
      if (!elected) throw noLeader();
    });
  }

  /** @param fail called when the leader is lost. @returns a function to call when the stream has closed */
  watch(headers: IncomingHttpHeaders, fail: (error: GrpcError) => void): () => void {
    if (!wantsLeader(headers)) return () => undefined;
    this.#streams.add(fail);
    return () => this.#streams.delete(fail);
  }

  close(): void {
    this.#stop();
    this.#streams.clear();
    this.#settle("lost");
  }

  #leaderChanged(): void {
    if (this.#server.leaderId() !== 0n) return this.#settle("known");
    if (this.#state.kind !== "known") return;
    const timer = this.#platform.timers.after(this.#leaderlessMs, () => this.#settle("lost")).unref();
    this.#state = { kind: "electing", elected: Promise.withResolvers(), timer };
  }

  #settle(kind: "known" | "lost"): void {
    if (this.#state.kind === "electing") {
      this.#state.timer.cancel();
      this.#state.elected.resolve(kind === "known");
    }
    this.#state = { kind };
    if (kind === "known") return;
    const streams = [...this.#streams];
    this.#streams.clear();
    for (const fail of streams) fail(noLeader());
  }
}

function wantsLeader(headers: IncomingHttpHeaders): boolean {
  return headers["hasleader"] === "true";
}

function noLeader(): GrpcError {
  return new GrpcError(grpcCodes.unavailable, "etcdserver: no leader");
}

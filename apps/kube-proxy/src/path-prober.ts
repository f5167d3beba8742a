// With `--pod-routing auto`, tests whether the network carries pod addresses to each host in a connected subnet.
// Every node holds the first address of its IPv4 pod range, which no pod gets, and the route to that address is always
// direct. A TCP handshake between two such addresses tests both directions, so both nodes reach the same verdict.
import { once } from "node:events";
import { get, type IncomingMessage } from "node:http";
import { connect } from "node:net";
import { addAbortSignal } from "node:stream";
import { nextVerdict, type PathVerdict, type ProbeResult } from "@triarch/cni";
import type { Timer } from "@triarch/base";
import type { Component } from "@triarch/client";
import { SyncLoop } from "./sync-loop.ts";

const probeTimeoutMs = 1_000;
const probesInFlightMax = 32;
const tickMs = 500;
/** /healthz has this header on a node that holds its probe address. */
export const probeHeader = "x-triarch-path-probe";

export interface ProbeTarget {
  /** The peer's own IPv4 address. */
  readonly ip: string;
  /** Absent for a server that is not a node. Its own address is probed, from this node's probe address. */
  readonly probeAddress: string | undefined;
  readonly port: number;
  /** What the kernel has from an earlier process. */
  readonly initialRoute: PathVerdict["route"];
}

interface Path {
  target: ProbeTarget;
  verdict: PathVerdict;
  dueAtMs: number;
}

export class PathProber {
  readonly loop: SyncLoop;
  /** This node's probe address. A host that is not a node probes from its own address. */
  source: string | undefined;
  /** Called when a verdict changes. */
  onChange: () => void = () => undefined;
  readonly #component: Pick<Component, "platform" | "clock" | "logger">;
  readonly #paths = new Map<string, Path>();
  #alarm: Timer | undefined;

  constructor(component: Pick<Component, "platform" | "clock" | "logger">) {
    this.#component = component;
    this.loop = new SyncLoop("path probes", tickMs, () => this.#probeDue(), {
      fixedPeriod: true,
      hasWork: () => this.#due().length > 0,
    });
  }

  /** To be called when the routes to the probe addresses exist. */
  setTargets(targets: readonly ProbeTarget[]): void {
    const wanted = new Set(targets.map(({ ip }) => ip));
    for (const ip of this.#paths.keys()) if (!wanted.has(ip)) this.#paths.delete(ip);
    for (const target of targets) {
      const known = this.#paths.get(target.ip);
      const verdict = known?.verdict ?? { route: target.initialRoute, failures: 0, delayMs: 0 };
      if (known === undefined || known.target.probeAddress !== target.probeAddress)
        this.#paths.set(target.ip, { target, verdict, dueAtMs: 0 });
      else known.target = target;
    }
    this.loop.request();
  }

  knows(ip: string): boolean {
    return this.#paths.has(ip);
  }

  routeTo({ ip, initialRoute }: ProbeTarget): PathVerdict["route"] {
    return this.#paths.get(ip)?.verdict.route ?? initialRoute;
  }

  /** A peer whose probe arrives is about to route directly, so this node must not wait for its own next probe. */
  noteConnection(remoteAddress = ""): void {
    const address = remoteAddress.replace(/^::ffff:/, "");
    for (const path of this.#paths.values()) {
      if (path.target.probeAddress === address && path.verdict.route !== "direct") path.dueAtMs = 0;
    }
    this.loop.wake();
  }

  /** The pods of the peer with these addresses are unreachable, and the other kind of route may work. */
  probeNow(ips: readonly string[]): void {
    for (const path of ips.flatMap((ip) => this.#paths.get(ip) ?? [])) path.dueAtMs = 0;
    this.loop.wake();
  }

  #due(): Path[] {
    const nowMs = this.#component.clock.monotonicMs();
    return [...this.#paths.values()].filter(({ dueAtMs }) => dueAtMs <= nowMs);
  }

  /** The loop sleeps while no probe is due. */
  #setAlarm(): void {
    const { platform, clock } = this.#component;
    const nextMs = Math.min(...[...this.#paths.values()].map(({ dueAtMs }) => dueAtMs));
    this.#alarm?.cancel();
    if (nextMs === Infinity) return;
    this.#alarm = platform.timers.after(Math.max(tickMs, nextMs - clock.monotonicMs()), this.loop.request).unref();
  }

  async #probeDue(): Promise<void> {
    const { clock, logger } = this.#component;
    const due = this.#due().sort((left, right) => left.dueAtMs - right.dueAtMs);
    const probes = due.slice(0, probesInFlightMax).map(async (path) => {
      const before = path.verdict.route;
      const result = await probe(path.target, this.source);
      path.verdict = nextVerdict(path.verdict, result);
      path.dueAtMs = clock.monotonicMs() + path.verdict.delayMs;
      if (path.verdict.route === before) return;
      logger.info({ peer: path.target.ip, route: path.verdict.route, probe: result }, "chose the route to a peer");
      this.onChange();
    });
    await Promise.all(probes);
    this.#setAlarm();
    if (due.length > probesInFlightMax) this.loop.request();
  }
}

async function probe({ ip, probeAddress, port }: ProbeTarget, source: string | undefined): Promise<ProbeResult> {
  if (await isReachable(probeAddress ?? ip, port, source)) return "passed";
  if (probeAddress === undefined) return (await isReachable(ip, port, undefined)) ? "dropped" : "unreachable";
  const request = get({ host: ip, port, path: "/healthz", agent: false, signal: AbortSignal.timeout(probeTimeoutMs) });
  try {
    const [response] = (await once(request, "response")) as [IncomingMessage];
    return response.headers[probeHeader] === undefined ? "unsupported" : "dropped";
  } catch {
    return "unreachable";
  } finally {
    request.on("error", () => undefined).destroy();
  }
}

/** A reset counts: it has crossed the network too. */
async function isReachable(host: string, port: number, localAddress: string | undefined): Promise<boolean> {
  const socket = connect({ host, port, ...(localAddress === undefined ? {} : { localAddress }) });
  try {
    await once(addAbortSignal(AbortSignal.timeout(probeTimeoutMs), socket), "connect");
    return true;
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === "ECONNREFUSED";
  } finally {
    socket.destroy();
  }
}

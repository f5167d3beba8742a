// Finds the largest packet that the tunnel carries to each host. WireGuard lets routers fragment its packets and takes no
// notice of ICMP, so a path that drops large packets or fragments shows only in a test from end to end.
//
// A probe is a UDP datagram between two tunnel addresses, and its response is its size.
import { createSocket, type RemoteInfo, type Socket } from "node:dgram";
import { once } from "node:events";
import type { Component } from "@triarch/client";
import { tunnelAddresses, type Member } from "@triarch/wireguard";
import { SyncLoop } from "../sync-loop.ts";

const headerBytes = 28;
const responseBytes = 2;
/** WireGuard pads a packet to a multiple of this. */
const stepBytes = 16;
/** What a path with IPv6's minimum of 1,280 carries. */
const mtuMin = 1200;
/** A size counts as too large when this many probes of it got no response. */
const attemptsMax = 4;
const responseTimeoutMs = 700;
const periodMs = 5_000;
const settledMs = 60_000;
const pathsPerRoundMax = 16;

export interface PathMtusOptions {
  readonly component: Pick<Component, "platform" | "clock" | "logger" | "signal">;
  /** This host's IPv4 address in the tunnel. */
  readonly address: string;
  readonly port: number;
  readonly onChange: () => void;
}

interface Path {
  readonly name: string;
  /** Undefined until a probe has passed. */
  mtu: number | undefined;
  /** The largest size that has passed in the current round. */
  passed: number;
  dueAtMs: number;
}

/** From the largest to the smallest. */
function probeSizes(deviceMtu: number): number[] {
  const sizes = [deviceMtu];
  for (let size = Math.floor((deviceMtu - 1) / stepBytes) * stepBytes; size >= mtuMin; size -= stepBytes)
    sizes.push(size);
  return sizes;
}

export class PathMtus {
  readonly loop = new SyncLoop("probes of the MTU", periodMs, () => this.#probeDue(), { fixedPeriod: true });
  readonly #options: PathMtusOptions;
  /** By tunnel address. */
  #paths = new Map<string, Path>();
  /** 0 while there is no device. */
  #deviceMtu = 0;
  #socket: Socket | undefined;

  constructor(options: PathMtusOptions) {
    this.#options = options;
    options.component.signal.addEventListener("abort", () => this.#close(), { once: true });
  }

  /** @returns undefined if the path carries all that the device does, or has not been measured */
  of(member: Member): number | undefined {
    const mtu = this.#paths.get(tunnelAddresses(member.address).IPv4)?.mtu;
    return mtu !== undefined && mtu < this.#deviceMtu ? mtu : undefined;
  }

  setPaths(deviceMtu: number, members: readonly Member[]): void {
    const before = this.#paths;
    this.#deviceMtu = deviceMtu;
    this.#paths = new Map(
      members.map(({ name, address }) => {
        const ip = tunnelAddresses(address).IPv4;
        return [ip, before.get(ip) ?? { name, mtu: undefined, passed: 0, dueAtMs: 0 }];
      }),
    );
    if (deviceMtu === 0) this.#close();
  }

  async #probeDue(): Promise<void> {
    if (this.#deviceMtu === 0) return;
    const { platform, clock, logger, signal } = this.#options.component;
    const socket = (this.#socket ??= await this.#open());
    const due = [...this.#paths].filter(([, { dueAtMs }]) => dueAtMs <= clock.monotonicMs());
    const paths = due.sort(([, left], [, right]) => left.dueAtMs - right.dueAtMs).slice(0, pathsPerRoundMax);
    const sizes = probeSizes(this.#deviceMtu);
    for (const [, path] of paths) path.passed = 0;
    for (let attempt = 0; attempt < attemptsMax; attempt++) {
      const open = paths.filter(([, { passed }]) => passed < this.#deviceMtu);
      if (open.length === 0 || socket !== this.#socket) break;
      for (const [ip, { passed }] of open) {
        // Most paths carry the largest, so the others are sent only once that has failed.
        for (const size of attempt === 0 ? sizes.slice(0, 1) : sizes.filter((size) => size > passed))
          socket.send(Buffer.alloc(size - headerBytes), this.#options.port, ip, () => undefined);
      }
      await platform.timers.sleep(responseTimeoutMs, { signal });
    }
    for (const [, path] of paths) {
      // Silence at every size says that the host is down, and nothing about the path.
      const mtu = path.passed === 0 ? path.mtu : path.passed;
      path.dueAtMs = clock.monotonicMs() + (mtu === undefined ? periodMs : settledMs);
      const hasChanged = mtu !== undefined && mtu !== (path.mtu ?? this.#deviceMtu);
      path.mtu = mtu;
      if (!hasChanged) continue;
      logger.info({ peer: path.name, mtu }, "measured the MTU of the tunnel to a peer");
      this.#options.onChange();
    }
  }

  async #open(): Promise<Socket> {
    const socket = createSocket("udp4").on("message", (message, sender) => this.#receive(message, sender));
    try {
      await once(socket.bind(this.#options.port, this.#options.address), "listening");
    } catch (error) {
      socket.close();
      throw error;
    }
    return socket.on("error", () => undefined).unref();
  }

  /** WireGuard accepts a tunnel address only from its owner. */
  #receive(message: Buffer, { address, port }: RemoteInfo): void {
    const path = this.#paths.get(address);
    if (path === undefined || port !== this.#options.port) return;
    if (message.length === responseBytes) {
      const size = message.readUInt16BE();
      if (size >= mtuMin && size <= this.#deviceMtu) path.passed = Math.max(path.passed, size);
      return;
    }
    const response = Buffer.alloc(responseBytes);
    response.writeUInt16BE(Math.min(0xffff, message.length + headerBytes));
    this.#socket?.send(response, port, address, () => undefined);
  }

  #close(): void {
    this.#socket?.close();
    this.#socket = undefined;
  }
}

// Kubernetes' channels over one WebSocket. The first byte of each message is the channel number. In the base64
// protocols, the first character is the channel's digit and the rest is base64.
// I1: A write to a channel completes only when its bytes have been sent.
// I2: A channel with a slow reader buffers up to `channelBufferBytesMax`. Then the whole WebSocket is paused, including
//     its other channels.
// I3: If the client closes the WebSocket properly, a port's channel still delivers its data, and then ends.
import { Duplex } from "node:stream";
import type { RawData, WebSocket } from "ws";

const channelBufferBytesMax = 1024 * 1024;
/** In version 5, a message on this channel closes the channel that its second byte names. */
const closeChannel = 255;
/** kubectl gives up after 61 s without a pong, and a reply to its ping waits behind all buffered output. */
const bytesPerPong = 32 * 1024;
/** The close code of a connection that ended without a close frame. */
const abnormalClosure = 1006;

export class ChannelSocket {
  readonly #socket: WebSocket;
  readonly #onData: () => void;
  readonly #base64: boolean;
  readonly #canCloseChannels: boolean;
  readonly #channels = new Map<number, Channel>();
  readonly #keptChannels = new Set<Duplex>();
  #bytesSincePong = 0;

  /** @param onData called for data in either direction */
  constructor(socket: WebSocket, protocol: string, onData: () => void) {
    this.#socket = socket;
    this.#onData = onData;
    this.#base64 = protocol.includes("base64");
    this.#canCloseChannels = protocol.startsWith("v5.");
    socket.on("message", (data) => this.#receive(data));
    socket.once("close", (code) => {
      for (const channel of this.#channels.values()) {
        if (code === abnormalClosure || !this.#keptChannels.has(channel) || channel.readableEnded) channel.destroy();
        else channel.once("end", () => channel.destroy()).receive(undefined); // I3
      }
    });
  }

  /** Returns the same stream for each call with the same number. */
  channel(number: number): Duplex {
    let channel = this.#channels.get(number);
    if (channel === undefined) {
      channel = new Channel({
        send: (bytes, callback) => this.#send(number, bytes, callback),
        onDrain: () => this.#socket.resume(),
      });
      this.#channels.set(number, channel);
    }
    return channel;
  }

  /** Sends an empty message, which signals to the client that the stream is open. */
  announce(number: number): void {
    this.#send(number, Buffer.alloc(0), () => undefined);
  }

  /** The data channel of a forwarded port (I3). The protocol has no half-close, so its input ends with its output. */
  portChannel(number: number): Duplex {
    const channel = this.channel(number);
    this.#keptChannels.add(channel);
    return channel.once("finish", () => this.#endInput(number));
  }

  #endInput(number: number): void {
    this.#channels.get(number)?.receive(undefined);
  }

  /** Probes the client. The pong stands in for the reply to a ping that waits behind the client's own input. */
  ping(): void {
    this.#socket.ping();
    this.#socket.pong();
  }

  #send(number: number, bytes: Buffer, callback: (error?: Error | null) => void): void {
    this.#onData();
    if (this.#base64) this.#socket.send(String(number) + bytes.toString("base64"), { binary: false }, callback);
    else this.#socket.send(Buffer.concat([Buffer.of(number), bytes]), { binary: true }, callback);
    this.#bytesSincePong += bytes.length;
    if (this.#bytesSincePong < bytesPerPong) return;
    this.#bytesSincePong = 0;
    this.#socket.pong();
  }

  #receive(data: RawData): void {
    this.#onData();
    const message = Array.isArray(data) ? Buffer.concat(data) : (data as Buffer);
    const first = message[0];
    if (first === undefined) return;
    if (this.#canCloseChannels && first === closeChannel) {
      this.#endInput(message[1] ?? 0);
      return;
    }
    const number = this.#base64 ? first - 0x30 : first;
    const bytes = this.#base64 ? Buffer.from(message.toString("latin1", 1), "base64") : message.subarray(1);
    // Data for a channel that was not requested is dropped.
    if (this.#channels.get(number)?.receive(bytes) === false) this.#socket.pause();
  }
}

interface ChannelWire {
  send(bytes: Buffer, callback: (error?: Error | null) => void): void;
  onDrain(): void;
}

class Channel extends Duplex {
  readonly #wire: ChannelWire;
  #ended = false;

  constructor(wire: ChannelWire) {
    super({ allowHalfOpen: true, autoDestroy: false });
    this.#wire = wire;
    this.on("error", () => undefined);
  }

  /** @param bytes undefined if the peer closed the channel. @returns false if the buffer is full */
  receive(bytes: Buffer | undefined): boolean {
    if (this.#ended || this.destroyed) return true;
    if (bytes === undefined) {
      this.#ended = true;
      this.push(null);
    } else if (bytes.length > 0) this.push(bytes);
    return this.readableLength < channelBufferBytesMax;
  }

  override _read(): void {
    this.#wire.onDrain();
  }

  override _write(chunk: Buffer, _encoding: BufferEncoding, callback: (error?: Error | null) => void): void {
    this.#wire.send(chunk, callback);
  }

  override _destroy(error: Error | null, callback: (error?: Error | null) => void): void {
    this.#wire.onDrain();
    callback(error);
  }
}

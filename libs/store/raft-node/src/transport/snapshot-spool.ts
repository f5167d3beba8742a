/**
 * Spools an incoming snapshot to a file, because Raft may still ignore it. Only a complete snapshot that Raft accepts
 * replaces the state machine. The socket is paused while more than `pausedAboveBytes` wait for the disk.
 */
import type { FileHandle } from "node:fs/promises";
import type { Socket } from "node:net";
import { assert, crc32c } from "@triarch/base";
import type { Platform } from "@triarch/platform";
import type { Message } from "@triarch/raft";
import { DecodeError } from "../codec/varint.ts";

const pausedAboveBytes = 4 * 1024 * 1024;

export interface ReceivedSnapshot {
  /** The MsgSnap, whose snapshot has the index, term and configuration of the state in the file. */
  readonly message: Message;
  /** Streams the file. It must be read before the promise returned by `onSnapshot` resolves. */
  readonly chunks: () => AsyncIterable<Uint8Array>;
}

export class SnapshotSpool {
  readonly #platform: Platform;
  readonly socket: Socket;
  readonly #path: string;
  readonly #file: Promise<FileHandle>;
  #message: Message | undefined;
  #written: Promise<unknown>;
  #waitingBytes = 0;
  #checksum = 0;
  #finishing = false;

  constructor(platform: Platform, path: string, socket: Socket) {
    this.#platform = platform;
    this.#path = path;
    this.socket = socket;
    this.#file = platform.files.open(path, "w", 0o600);
    this.#written = this.#file;
    // `finish` reports any failure.
    this.#written.catch(() => undefined);
  }

  /** True once the whole snapshot has arrived, after which it no longer matters whether the connection closes. */
  get finishing(): boolean {
    return this.#finishing;
  }

  begin(message: Message): void {
    if (message.type !== "MsgSnap" || message.snapshot === undefined || this.#message !== undefined) {
      throw new DecodeError(`${message.type} on a snapshot connection`);
    }
    this.#message = message;
  }

  chunk(bytes: Uint8Array): void {
    this.#checksum = crc32c(bytes, this.#checksum);
    this.#waitingBytes += bytes.length;
    if (this.#waitingBytes > pausedAboveBytes) this.socket.pause();
    this.#written = this.#written.then(async () => {
      await (await this.#file).appendFile(bytes);
      this.#waitingBytes -= bytes.length;
      if (this.#waitingBytes <= pausedAboveBytes) this.socket.resume();
    });
    this.#written.catch(() => this.socket.destroy());
  }

  /** @throws DecodeError if the snapshot is incomplete or corrupt, or the disk's error */
  async finish(checksum: Uint8Array): Promise<ReceivedSnapshot> {
    this.#finishing = true;
    await this.#written;
    const message = this.#message;
    if (message === undefined) throw new DecodeError("a snapshot without its message");
    const sent = new DataView(checksum.buffer, checksum.byteOffset, checksum.byteLength).getUint32(0, true);
    if (sent !== this.#checksum) throw new DecodeError("the snapshot's checksum does not match");
    assert(this.#waitingBytes === 0, "all chunks are in the file");
    return { message, chunks: () => this.#platform.files.createReadStream(this.#path, { highWaterMark: 256 * 1024 }) };
  }

  /** Deletes the file. */
  async close(): Promise<void> {
    await this.#written.catch(() => undefined);
    const file = await this.#file.catch(() => undefined);
    await file?.close();
    await this.#platform.files.rm(this.#path, { force: true });
  }
}

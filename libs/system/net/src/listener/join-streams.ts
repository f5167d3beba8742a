// Joins a client's connection to a server's, without interpreting the bytes. Every hop of a stream uses this.
// I1: Only the two streams buffer data. A side that does not read applies backpressure to the other.
// I2: Each direction ends by itself, after its last byte, so a half-close reaches the other side.
// I3: What the server sent is delivered however it ended. If it broke off, a plain TCP client is then reset. Other
//     transports have no reset that follows their data, and are ended.
// I4: A client that breaks off resets the server at once, because nobody is left to wait for.
// I5: Once either direction has ended, the rest is released by a close or by long silence.
import type { Socket } from "node:net";
import type { Duplex } from "node:stream";
import { closeWhenSilent, passUnread, readPastFailedWrites, type SilenceOptions } from "./stream-ends.ts";

/** A client may send this much to a server that is gone. Beyond it, the client is reset once it was sent everything. */
const discardedBytesMax = 1024 * 1024;

export function joinStreams(client: Duplex, server: Duplex, options: SilenceOptions): void {
  for (const stream of [client, server]) {
    stream.allowHalfOpen = true;
    stream.on("error", () => stream.destroy());
  }
  const writes = readPastFailedWrites(server);
  const watchSilence = onlyOnce(() => closeWhenSilent([client, server], options)); // I5
  const endClient = onlyOnce((isWhole: boolean) => {
    watchSilence();
    if (!client.writable) return;
    if (isWhole || !isPlainTcp(client)) client.end();
    else client.write(Buffer.alloc(0), () => resetStream(client)); // I3
  });
  let discardedBytes = 0;
  client.pipe(server);
  server.pipe(client, { end: false });
  client.on("data", (chunk: Buffer) => {
    if (writes.hasFailed || server.destroyed) discardedBytes += chunk.length;
    if (discardedBytes > discardedBytesMax && client.writableFinished) resetStream(client);
  });
  when(client, "end", client.readableEnded, watchSilence);
  when(server, "end", server.readableEnded, () => endClient(!writes.hasFailed));
  when(server, "close", server.destroyed, () => {
    passUnread(server, client);
    endClient(false);
    client.unpipe(server).resume();
  });
  when(client, "close", client.destroyed, () => {
    if (!client.readableEnded || client.errored !== null) return resetStream(server); // I4
    when(server, "finish", server.writableFinished, () => server.destroy());
  });
}

/** Closes a connection at once, and with a TCP reset where that is possible: not with TLS, and not after `end`. */
export function resetStream(stream: Duplex): void {
  if (isPlainTcp(stream) && !stream.writableEnded && !stream.destroyed) stream.resetAndDestroy();
  else stream.destroy();
}

function isPlainTcp(stream: Duplex): stream is Socket {
  return (stream as Partial<Socket>).remotePort !== undefined && !("encrypted" in stream);
}

function when(stream: Duplex, event: "end" | "finish" | "close", hasHappened: boolean, act: () => void): void {
  if (hasHappened) act();
  else stream.once(event, act);
}

function onlyOnce<Args extends unknown[]>(act: (...args: Args) => void): (...args: Args) => void {
  let isDone = false;
  return (...args) => {
    if (isDone) return;
    isDone = true;
    act(...args);
  };
}

// The two transports of a stream: the chunks of an HTTP response, or the messages of a WebSocket.
import type { ServerResponse } from "node:http";
import type { Duplex } from "node:stream";
import type { WebSocket } from "ws";
import { closeWhenSilent } from "@triarch/net";
import type { Platform, PlatformTimer } from "@triarch/platform";
import type { StreamSink } from "../request/response.ts";
import { isOver } from "./client-signal.ts";

/** Bytes a WebSocket may hold for a slow client before the source is paused. */
const webSocketBufferBytesMax = 1024 * 1024;
/** How often a full WebSocket buffer is polled; `ws` has no drain event. */
const webSocketDrainCheckMs = 20;

/**
 * A TLS socket or an HTTP/2 stream drains at most once in a turn of the event loop. If a source paused at the 64 KiB
 * high-water mark, turns that commit more would starve even the fastest client. So a response may exceed that mark.
 */
const burstBytesMax = 1024 * 1024;
/** The bound for all responses of the process. Beyond it, each pauses at its high-water mark. */
const allBurstsBytesMax = 32 * 1024 * 1024;
let allBurstsBytes = 0;

/** A sink for a response whose headers are written. `signal` aborts when the client disconnects. */
export function responseSink(response: ServerResponse, signal: AbortSignal): StreamSink {
  // A disconnect during a write is not an error; the signal notifies the source.
  response.on("error", () => response.destroy());
  let burstBytes = 0;
  let isPaused = false;
  let drained: (() => void) | undefined;
  const endBurst = (): void => {
    allBurstsBytes -= burstBytes;
    burstBytes = 0;
  };
  response.on("close", endBurst).on("drain", () => {
    endBurst();
    // A source that is waiting for something else, such as a conversion, must not be resumed.
    if (!isPaused) return;
    isPaused = false;
    drained?.();
  });
  return {
    signal,
    isByteStream: true,
    write: (chunk) => {
      if (response.writableEnded || isOver(response) || response.write(chunk)) return true;
      burstBytes += chunk.length;
      allBurstsBytes += chunk.length;
      isPaused ||= burstBytes >= burstBytesMax || allBurstsBytes >= allBurstsBytesMax;
      return !isPaused;
    },
    onDrained: (handler) => {
      drained = handler;
    },
    end: () => void response.end(),
    abort: () => void response.destroy(),
  };
}

/** Sends one text message per chunk, as Kubernetes does for watches over WebSocket. */
export function webSocketSink(
  platform: Platform,
  socket: WebSocket,
  connection: Duplex,
  signal: AbortSignal,
): StreamSink {
  let drained: (() => void) | undefined;
  let check: PlatformTimer | undefined;
  const stopChecking = (): void => {
    check?.cancel();
    check = undefined;
  };
  const waitForDrain = (): void => {
    check ??= platform.timers.every(webSocketDrainCheckMs, () => {
      if (socket.bufferedAmount >= webSocketBufferBytesMax) return;
      stopChecking();
      drained?.();
    });
  };
  socket.on("close", stopChecking);
  // `ws` ends the connection only after the client's close frame, when the client has all that it wants.
  connection.once("finish", () => connection.destroy());
  return {
    signal,
    write: (chunk) => {
      if (socket.readyState !== socket.OPEN) return true;
      socket.send(chunk, { binary: false });
      if (socket.bufferedAmount < webSocketBufferBytesMax) return true;
      waitForDrain();
      return false;
    },
    onDrained: (handler) => {
      drained = handler;
    },
    end: () => {
      socket.close(1000);
      closeWhenSilent([connection], platform);
    },
    abort: () => socket.terminate(),
  };
}

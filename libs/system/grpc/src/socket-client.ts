import { closeSync, existsSync, openSync } from "node:fs";
import { connect } from "node:http2";
import { createConnection, type Socket } from "node:net";
import { basename, dirname } from "node:path";
import { systemPlatform } from "@triarch/platform";
import { GrpcClient } from "./client.ts";
import { socketPathBytesMax } from "./protocol.ts";

/** A client of a Unix socket of this machine. */
export function socketClient(path: string): GrpcClient {
  return new GrpcClient({
    name: path,
    timers: systemPlatform.timers,
    connect: () => connect("http://localhost", { createConnection: () => connectSocket(path) }),
  });
}

/** A path that is too long for a socket address is reached through its open directory. */
function connectSocket(path: string): Socket {
  if (Buffer.byteLength(path) <= socketPathBytesMax || !existsSync(path)) return createConnection(path);
  const directory = openSync(dirname(path), "r");
  return createConnection(`/proc/self/fd/${directory}/${basename(path)}`).once("close", () => closeSync(directory));
}

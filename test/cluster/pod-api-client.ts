// Runs in a pod's network namespace: holds connections to the `kubernetes` Service, and when its input has a line sends
// one request on each of them. Prints "connected", and then how many responded, were reset or stayed silent.
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { createInterface } from "node:readline";
import { setTimeout as delay } from "node:timers/promises";
import { connect, type TLSSocket } from "node:tls";

const [host, caFile = ""] = process.argv.slice(2);
/** With three servers, all but one run in 60,000 has a connection to each. */
const connectionCount = 30;
const silenceMs = 10_000;
const resetsArriveMs = 5_000;

function outcomeOf(socket: TLSSocket): Promise<"responded" | "reset" | "silent"> {
  if (socket.destroyed) return Promise.resolve("reset");
  socket.write("GET /livez HTTP/1.1\r\nHost: kubernetes\r\n\r\n");
  return new Promise((resolve) => {
    socket.once("data", () => resolve("responded")).once("close", () => resolve("reset"));
    setTimeout(() => resolve("silent"), silenceMs);
  });
}

const sockets: TLSSocket[] = [];
for (let count = 0; count < connectionCount; count++) {
  const socket = connect({ host, port: 443, ca: readFileSync(caFile) }).on("error", () => undefined);
  await once(socket, "secureConnect");
  await outcomeOf(socket);
  sockets.push(socket);
}
console.log("connected");
await once(createInterface({ input: process.stdin }), "line");
await delay(resetsArriveMs);
const resetWhileIdle = sockets.filter(({ destroyed }) => destroyed).length;
const outcomes = await Promise.all(sockets.map(outcomeOf));
const count = (outcome: string): number => outcomes.filter((found) => found === outcome).length;
console.log(
  JSON.stringify({ resetWhileIdle, responded: count("responded"), reset: count("reset"), silent: count("silent") }),
);
process.exit(0);

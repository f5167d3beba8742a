// A TCP port for a program that a test starts later, or starts again. One that was found by listening on port 0 is not
// safe for that: until it is bound, the system may give it to any other listener or outgoing connection.
import { randomInt } from "node:crypto";
import { createSocket } from "node:dgram";
import { once, type EventEmitter } from "node:events";
import { createServer } from "node:net";

const host = "127.0.0.1";
/** Above the fixed ports of cluster tests and benchmarks; below node ports and those that the system hands out. */
const portsFrom = 24_000;
const portsTo = 30_000;
const triesMax = 1_000;

/**
 * A port of 127.0.0.1 on which nobody listens, and which no other caller gets for as long as this thread lives.
 * @throws Error when `triesMax` ports in a row were taken
 */
export async function freePort(): Promise<number> {
  for (let tries = 0; tries < triesMax; tries++) {
    const port = randomInt(portsFrom, portsTo);
    if (await claimPort(port)) return port;
  }
  throw new Error(`no free port from ${portsFrom} to ${portsTo} in ${triesMax} tries: see who has them with ss -lntup`);
}

/** So many different ones, each as of `freePort`. */
export function freePorts(count: number): Promise<number[]> {
  return Promise.all(Array.from({ length: count }, freePort));
}

/**
 * The claim is the UDP port of the same number: all processes see it, and it ends with this one, however that ends.
 * @returns false when the port is claimed already or somebody listens on it
 */
export async function claimPort(port: number): Promise<boolean> {
  const claim = createSocket("udp4").unref();
  const probe = createServer();
  if ((await binds(claim, () => claim.bind(port, host))) && (await binds(probe, () => probe.listen(port, host)))) {
    await once(probe.close(), "close");
    return true;
  }
  claim.close();
  return false;
}

async function binds(socket: EventEmitter, bind: () => void): Promise<boolean> {
  const listening = once(socket, "listening");
  bind();
  try {
    await listening;
    return true;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "EADDRINUSE") return false;
    throw error;
  }
}

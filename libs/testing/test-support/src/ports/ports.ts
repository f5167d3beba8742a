// Reserves TCP ports for programs that a test starts later or restarts. A port found by listening on port 0 is unsafe
// for that: until it is bound again, the kernel may assign it to another listener or an outgoing connection.
import { randomInt } from "node:crypto";
import { createSocket } from "node:dgram";
import { once, type EventEmitter } from "node:events";
import { createServer } from "node:net";

const host = "127.0.0.1";
/** The range is above the fixed ports of cluster tests and benchmarks, and below node ports and ephemeral ports. */
const portsFrom = 24_000;
const portsTo = 30_000;
const triesMax = 1_000;

/**
 * Returns an unused port of 127.0.0.1, which no other caller receives while this thread runs.
 *
 * @throws Error when `triesMax` consecutive ports were in use
 */
export async function freePort(): Promise<number> {
  for (let tries = 0; tries < triesMax; tries++) {
    const port = randomInt(portsFrom, portsTo);
    if (await claimPort(port)) return port;
  }
  throw new Error(`no free port from ${portsFrom} to ${portsTo} in ${triesMax} tries: see who has them with ss -lntup`);
}

/** Returns `count` distinct ports from `freePort`. */
export function freePorts(count: number): Promise<number[]> {
  return Promise.all(Array.from({ length: count }, freePort));
}

/**
 * Reserves a port by binding the UDP port of the same number. All processes see the reservation, and the kernel
 * releases it however this process exits.
 *
 * @returns false if the port is already reserved or has a listener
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

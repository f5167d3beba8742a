// Ports that must be known before they are bound, and that stay free while a killed server restarts. They are below the
// ephemeral range, in blocks. Listening on the first port of a block reserves it against other tests.
import { randomInt } from "node:crypto";
import { createServer, type Server } from "node:net";
import { nodesMax } from "./features.ts";

export const loopback = "127.0.0.1";
const serverCount = 3;
const blockSize = 1 + 2 * serverCount + nodesMax;
const firstPort = 10_300;
const blockCount = 400;

export interface PortBlock extends Disposable {
  readonly api: readonly number[];
  readonly peers: readonly number[];
  readonly kubelets: readonly number[];
}

/** @throws Error if no block is free */
export async function reservePorts(): Promise<PortBlock> {
  const start = randomInt(blockCount);
  for (let tried = 0; tried < blockCount; tried++) {
    const first = firstPort + ((start + tried) % blockCount) * blockSize;
    const reservation = await tryListen(first);
    if (reservation === undefined) continue;
    const ports = Array.from({ length: blockSize - 1 }, (_, i) => first + 1 + i);
    const probes = await Promise.all(ports.map(tryListen));
    for (const probe of probes) probe?.close();
    if (!probes.includes(undefined)) {
      const [api, peers] = [ports.splice(0, serverCount), ports.splice(0, serverCount)];
      return { api, peers, kubelets: ports, [Symbol.dispose]: () => void reservation.close() };
    }
    reservation.close();
  }
  const lastPort = firstPort + blockCount * blockSize - 1;
  throw new Error(`${blockSize} consecutive ports from ${firstPort} to ${lastPort} must be free; stop other tests`);
}

function tryListen(port: number): Promise<Server | undefined> {
  const server = createServer((socket) => socket.destroy());
  return new Promise((resolve) => {
    server.on("error", () => resolve(undefined)).listen(port, loopback, () => resolve(server));
  });
}

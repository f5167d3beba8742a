// The one port that a test knows. It passes each connection to a server, and breaks it when that server dies.
import { once } from "node:events";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import { systemTimers } from "@triarch/base";
import type { ListenAddress } from "@triarch/kube-apiserver";
import { joinStreams } from "@triarch/net";
import { loopback } from "./port-block.ts";

const connectionsMax = 4_096;

export interface Front extends Disposable {
  readonly port: number;
}

/** @param target may wait, for example for an election */
export async function startFront(address: ListenAddress, target: () => Promise<number>): Promise<Front> {
  const clients = new Set<Socket>();
  const server = createServer({ noDelay: true, allowHalfOpen: true }, (client) => {
    clients.add(client);
    client.on("error", () => client.destroy()).once("close", () => clients.delete(client));
    target().then(
      (port) => relay(client, port),
      () => client.destroy(),
    );
  });
  server.maxConnections = connectionsMax;
  await once(server.listen(address.port, address.host), "listening");
  return {
    port: (server.address() as AddressInfo).port,
    [Symbol.dispose]: () => {
      server.close();
      for (const client of clients) client.destroy();
    },
  };
}

function relay(client: Socket, port: number): void {
  if (client.destroyed) return;
  const backend = connect({ host: loopback, port, noDelay: true, allowHalfOpen: true });
  joinStreams(client, backend, { timers: systemTimers });
}

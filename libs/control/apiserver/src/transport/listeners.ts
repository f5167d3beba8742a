// Serves several addresses with one server. Each address has its own listening sockets, which pass their connections to
// the server.
import type { AddressInfo, Server, Socket } from "node:net";
import { ConnectionBudget } from "@triarch/net";
import type { Platform } from "@triarch/platform";

export interface ListenAddress {
  readonly host: string;
  /** 0 selects a free port. */
  readonly port: number;
}

export interface Listeners {
  /** In the configured order, with the ports that were bound. */
  readonly addresses: readonly ListenAddress[];
  /** Stops accepting connections. Open connections are not affected. */
  stop(): Promise<void>;
  /** Resolves when no client is connected, or after `withinMs`. */
  connectionsEnded(withinMs: number): Promise<void>;
  destroyConnections(): void;
}

/** Idle time before TCP keep-alive probes start. */
const keepAliveMs = 30_000;
/**
 * Node accepts one connection per listening socket in each turn of the event loop. A busy server's turns are long,
 * and a failover brings thousands of connections, so Linux spreads them over this many sockets.
 */
const socketsPerAddress = 16;

/** @throws Error naming the address if the port is in use or the address is not local */
export async function listen(
  platform: Platform,
  addresses: readonly ListenAddress[],
  onConnection: (socket: Socket) => void,
  connectionsMax = Infinity,
): Promise<Listeners> {
  const budget = new ConnectionBudget(connectionsMax);
  const sockets = new Set<Socket>();
  const waiting = new Set<() => void>();
  const accept = (socket: Socket): void => {
    if (!budget.admit(socket)) return;
    sockets.add(socket);
    socket.once("close", () => {
      sockets.delete(socket);
      if (sockets.size === 0) for (const resolve of waiting) resolve();
    });
    socket.setNoDelay(true);
    socket.setKeepAlive(true, keepAliveMs);
    onConnection(socket);
  };
  const servers: Server[] = [];
  const stop = async (): Promise<void> => {
    for (const server of servers) server.close();
  };
  const open = async (address: ListenAddress, reusePort: boolean): Promise<Server> => {
    const server = platform.network.createServer({ pauseOnConnect: false }, accept);
    servers.push(server);
    await bind(server, address, reusePort);
    return server;
  };
  const bound: ListenAddress[] = [];
  try {
    for (const address of addresses) {
      // An exclusive bind comes first, because a shared one succeeds on a port that another server holds.
      const exclusive = await open(address, false);
      bound.push({ host: address.host, port: (exclusive.address() as AddressInfo).port });
      // Once closed, an ephemeral port could be assigned to another process.
      if (process.platform !== "linux" || address.port === 0) continue;
      exclusive.close();
      for (let i = 0; i < socketsPerAddress; i++) await open(address, true);
    }
  } catch (error) {
    await stop();
    throw error;
  }
  return {
    addresses: bound,
    stop,
    connectionsEnded: async (withinMs) => {
      if (sockets.size === 0) return;
      await new Promise<void>((resolve) => {
        const done = (): void => {
          timer.cancel();
          waiting.delete(done);
          resolve();
        };
        const timer = platform.timers.after(withinMs, done);
        waiting.add(done);
      });
    },
    destroyConnections: () => {
      for (const socket of sockets) socket.destroy();
    },
  };
}

async function bind(server: Server, { host, port }: ListenAddress, reusePort: boolean): Promise<void> {
  await new Promise<void>((resolve, reject) => {
    server.once("error", (error: NodeJS.ErrnoException) =>
      reject(new Error(bindProblem(error, host, port), { cause: error })),
    );
    server.listen({ host, port, reusePort }, resolve);
  });
}

function bindProblem(error: NodeJS.ErrnoException, host: string, port: number): string {
  const where = `${host}:${port}`;
  if (error.code === "EADDRINUSE")
    return `port ${where} is in use by another process; choose another or stop that process`;
  if (error.code === "EADDRNOTAVAIL") return `${where} is not an address of this machine; choose one that is`;
  if (error.code === "EACCES") return `${where} needs more privileges than this process has; choose a port above 1023`;
  return `can't listen on ${where}: ${error.message}`;
}

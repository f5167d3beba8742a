// Keeps the connections to the etcd ports open between the reconciler's passes, because a TLS handshake costs far more
// than the requests of a pass.
import { isDeepStrictEqual } from "node:util";
import { connectEtcd, type EtcdClient } from "@triarch/etcd-grpc";
import type { ClientTls } from "@triarch/host-files";
import type { Platform, PlatformTimer } from "@triarch/platform";

const timeoutMs = 2_000;
/** This also bounds their number: a pass uses only the members of one store. */
const idleMsMax = 10_000;

interface Connection {
  readonly client: EtcdClient;
  readonly tls: ClientTls;
  readonly idleTimer: PlatformTimer;
}

/** The connections do not keep the process alive. */
export class MemberConnections {
  readonly #platform: Platform;
  readonly #byUrl = new Map<string, Connection>();

  constructor(platform: Platform) {
    this.#platform = platform;
  }

  /** A failure closes the connection, which may be half-open, so the next call gets a new one. */
  async use<T>(url: string, tls: ClientTls, call: (client: EtcdClient) => Promise<T>): Promise<T> {
    const connection = this.#connectionTo(url, tls);
    connection.idleTimer.refresh();
    try {
      return await call(connection.client);
    } catch (error) {
      this.#close(url, connection);
      throw error;
    }
  }

  #connectionTo(url: string, tls: ClientTls): Connection {
    const open = this.#byUrl.get(url);
    if (open !== undefined && isDeepStrictEqual(open.tls, tls)) return open;
    if (open !== undefined) this.#close(url, open);
    const connection: Connection = {
      client: connectEtcd({ url, tls, timeoutMs, unref: true }, { platform: this.#platform }),
      tls,
      idleTimer: this.#platform.timers.after(idleMsMax, () => this.#close(url, connection)).unref(),
    };
    this.#byUrl.set(url, connection);
    return connection;
  }

  #close(url: string, connection: Connection): void {
    if (this.#byUrl.get(url) === connection) this.#byUrl.delete(url);
    connection.idleTimer.cancel();
    void connection.client.close();
  }
}

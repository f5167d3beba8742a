// The console's access to the cluster, with the user's credentials and no others. It exists only while a page is open
// or an action runs.
import { connectWith, openCluster, type ClusterConnection, type ClusterTarget } from "@triarch/cluster-api";
import { seededRng, systemClock } from "@triarch/base";
import { createKubeClient, loadKubeconfig, type BalancedKubeClient, type ClusterAccess } from "@triarch/client";
import { hasFailed, OperationError } from "@triarch/reporting";
import { systemPlatform } from "@triarch/platform";
import { cachedRead } from "./lifetime.ts";

const userAgent = "triarch-console";
const requestTimeoutMs = 5_000;
/** A remote administrator's access costs a server a signature, and each attempt at a closed port costs a timeout. */
const remoteAgeMsMax = 30_000;
const localAgeMsMax = 1_000;

export class Connection {
  readonly target: ClusterTarget;
  readonly kubeconfig: string;
  /** Aborts when the connection closes. */
  readonly signal: AbortSignal;
  readonly #openAdministration: () => Promise<ClusterConnection>;
  #client: Promise<BalancedKubeClient> | undefined;

  /** @param kubeconfig the target's own, or the one in its data directory */
  constructor(target: ClusterTarget, kubeconfig: string, signal: AbortSignal) {
    this.target = target;
    this.kubeconfig = kubeconfig;
    this.signal = signal;
    const ageMsMax = target.kubeconfig === undefined ? localAgeMsMax : remoteAgeMsMax;
    this.#openAdministration = cachedRead(
      systemClock,
      () => ageMsMax,
      () => openCluster(target, { platform: systemPlatform }),
    );
    signal.addEventListener("abort", () => void this.#client?.then((client) => client.close()).catch(() => undefined));
  }

  /** A client of the API that all views share. */
  client(): Promise<BalancedKubeClient> {
    this.signal.throwIfAborted();
    this.#client ??= this.connect().catch((error: unknown) => {
      this.#client = undefined;
      throw error;
    });
    return this.#client;
  }

  /** Another client, which the caller closes. */
  connect(): Promise<BalancedKubeClient> {
    return connectWith(this.kubeconfig, userAgent, { requestTimeoutMs, platform: systemPlatform });
  }

  /** Sends one GET to one server. */
  async getFrom(apiUrl: string, path: string): Promise<{ readonly statusCode: number; readonly text: string }> {
    const access: ClusterAccess = {
      ...(await loadKubeconfig(this.kubeconfig, { platform: systemPlatform })),
      servers: [apiUrl],
    };
    const client = createKubeClient(
      {
        access,
        clock: systemClock,
        rng: seededRng(1),
        userAgent,
        requestTimeoutMs: 2_000,
      },
      { platform: systemPlatform },
    );
    try {
      const { statusCode, body } = await client.raw({ method: "GET", path, signal: this.signal });
      return { statusCode, text: Buffer.from(body).toString() };
    } finally {
      await client.close();
    }
  }

  /**
   * What the `triarch` commands use: the store and the supervisors.
   * @throws OperationError "rejected" unless the credentials are an administrator's
   */
  administration(): Promise<ClusterConnection> {
    return this.#openAdministration().catch((cause: unknown) => {
      const isDenied = (["rejected", "missingCredentials", "unsupported"] as const).some((code) =>
        hasFailed(cause, code),
      );
      if (!isDenied) throw cause;
      throw new OperationError("rejected", "this needs an administrator's access to the servers", {
        remedy: "start the console with the cluster's --data-dir, or with an administrator's kubeconfig of its servers",
        cause,
      });
    });
  }
}

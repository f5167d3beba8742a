// The notifier's process, which a server's supervisor runs while notify or heartbeat-url is set.
import { once } from "node:events";
import { openAdminAccess, type AdminAccess } from "@triarch/cluster-api";
import { callPeer, notifierSocket, pollPeer } from "@triarch/host";
import { parseReceivers, type ClientTls, type Receiver } from "@triarch/host-files";
import type { Platform } from "@triarch/platform";
import { OperationError } from "@triarch/reporting";
import { jsonListener, readJson } from "@triarch/supervisor";
import { createLogger } from "@triarch/telemetry";
import { localNotifierName, notifierNames, slowCallTimeoutMs } from "../notify/calls.ts";
import { JournalFile } from "./journal-file.ts";
import { Notifier, tickMs } from "./notifier.ts";
import { observeCluster } from "./observe.ts";
import type { CallNotifier, NotifierRequest } from "../notify/protocol.ts";
import { knockAt, sendMessage } from "./send.ts";
import type { Observation } from "../notify/sightings.ts";

export interface NotifierOptions {
  readonly dataDir: string;
  /** The files of the two settings. */
  readonly notify?: string | undefined;
  readonly heartbeatUrl?: string | undefined;
}

const checkTimeoutMs = 30_000;
/** The members and the certificates change while the process runs. */
const reopenIntervalMs = 10_000;

/** Runs until the signal aborts. */
export async function runNotifier(platform: Platform, options: NotifierOptions, signal: AbortSignal): Promise<void> {
  const logger = createLogger({ component: "notifier", levels: "info" }, { platform });
  const access = await OpenAccess.open(platform, options.dataDir);
  const { directory, clusterId } = access.cluster;
  const file = new JournalFile(platform, directory.paths.root, logger);
  const notifier = new Notifier(
    {
      clock: platform.clock,
      logger,
      cluster: clusterId,
      server: directory.kind === "local" ? localNotifierName : directory.spec.name,
      receivers: await readReceivers(platform, options),
      voters: () => notifierNames(access.cluster),
      observe: boundedCheck(platform, () => observeCluster(access.cluster)),
      call: access.call,
      send: (receiver, message) => sendMessage(platform, receiver, message),
      knock: (receiver) => knockAt(platform, receiver),
      save: (journal) => file.save(journal),
    },
    await file.read(notifierNames(access.cluster).length > 1),
  );
  // The supervisor probes /livez on the same socket.
  const server = platform.network.createHttpServer(
    {},
    jsonListener(async (request) =>
      request.method === "GET" ? "ok" : notifier.handle((await readJson(request)) as NotifierRequest),
    ),
  );
  const socket = notifierSocket(platform, directory.paths);
  await platform.files.rm(socket, { force: true });
  await once(server.listen(socket), "listening");
  await platform.files.chmod(socket, 0o600);
  using _reopening = platform.timers.every(reopenIntervalMs, () => void access.reopen());
  while (!signal.aborted) {
    const pause = platform.timers.sleep(tickMs, { signal }).catch(() => undefined);
    await notifier.tick();
    await pause;
  }
  server.close().closeAllConnections();
  await file.settled();
}

async function readReceivers(platform: Platform, { notify, heartbeatUrl }: NotifierOptions): Promise<Receiver[]> {
  const read = async (name: "notify" | "heartbeat-url", file: string | undefined) =>
    file === undefined ? [] : parseReceivers(name, await platform.files.readFile(file));
  return [...(await read("notify", notify)), ...(await read("heartbeat-url", heartbeatUrl))];
}

/** A check that hangs, as on a dead disk, fails, and no second one is started beside it. */
function boundedCheck(platform: Platform, check: () => Promise<Observation>): () => Promise<Observation> {
  let isInFlight = false;
  const hanging = () => new OperationError("timeout", `a check has not finished in ${checkTimeoutMs / 1000} s`);
  return async () => {
    if (isInFlight) throw hanging();
    isInFlight = true;
    const { promise: timeout, reject } = Promise.withResolvers<never>();
    using _timer = platform.timers.after(checkTimeoutMs, () => reject(hanging()));
    return await Promise.race([check().finally(() => (isInFlight = false)), timeout]);
  };
}

/** The data directory as it was last read, so that an exchange never waits for the disk. */
class OpenAccess {
  cluster: AdminAccess;
  #tls: ClientTls;
  #isReopening = false;

  private constructor(cluster: AdminAccess, tls: ClientTls) {
    this.cluster = cluster;
    this.#tls = tls;
  }

  static async open(platform: Platform, dataDir: string): Promise<OpenAccess> {
    const cluster = await openAdminAccess(dataDir, { platform });
    return new OpenAccess(cluster, await cluster.adminTls());
  }

  /** What cannot be read stays as it was, and the checks then report the consequence. */
  async reopen(): Promise<void> {
    if (this.#isReopening) return;
    this.#isReopening = true;
    const current = await OpenAccess.open(this.cluster.platform, this.cluster.target.dataDir).catch(() => this);
    [this.cluster, this.#tls, this.#isReopening] = [current.cluster, current.#tls, false];
  }

  readonly call: CallNotifier = (server, request) => {
    const { platform, servers } = this.cluster;
    const apiUrl = servers.find(({ name }) => name === server)?.apiUrl ?? "";
    return request.call === "exchange"
      ? pollPeer(platform, { apiUrl, tls: this.#tls }, "notifier", request)
      : callPeer(apiUrl, this.#tls, "notifier", request, { platform, timeoutMs: slowCallTimeoutMs });
  };
}

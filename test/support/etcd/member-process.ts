/**
 * One store member as a process with its etcd port, like a server's store thread without the API server. Its argument
 * is its configuration. It prints one line of JSON when it is serving.
 */
import { readFileSync } from "node:fs";
import { startEtcdGrpc } from "@triarch/etcd-grpc";
import { type InitialMember } from "@triarch/etcd-server";
import { systemPlatform as platform } from "@triarch/platform";
import type { RaftTiming } from "@triarch/raft-node";
import { createLogger, createRegistry } from "@triarch/telemetry";
import { startStore } from "../../../libs/store/etcd-server/test/start-store.ts";

export interface MemberConfig {
  readonly name: string;
  readonly dataDir: string;
  readonly initialMembers: readonly InitialMember[];
  readonly listenPeer: { readonly host: string; readonly port: number };
  readonly listenClient: { readonly host: string; readonly port: number };
  /** PEM files. If absent, clients and peers use plaintext. */
  readonly tls?: { readonly ca: string; readonly cert: string; readonly key: string };
  readonly timing?: Partial<RaftTiming>;
  readonly requestTimeoutMs?: number;
  readonly logLevel: string;
}

/** The line that the member prints once its port is open. */
export interface MemberReady {
  readonly url: string;
}

const config = JSON.parse(process.argv[2] ?? "") as MemberConfig;
const logger = createLogger({ component: config.name, levels: config.logLevel }, { platform });
const pem = (file: string): string => readFileSync(file, "utf8");
const credentials =
  config.tls === undefined
    ? undefined
    : { ca: pem(config.tls.ca), cert: pem(config.tls.cert), key: pem(config.tls.key) };

const store = await startStore({
  name: config.name,
  dataDir: config.dataDir,
  clusterToken: "test",
  initialMembers: config.initialMembers,
  listenPeer: config.listenPeer,
  ...(credentials === undefined ? {} : { peerTls: credentials }),
  ...(config.timing === undefined ? {} : { timing: config.timing }),
  ...(config.requestTimeoutMs === undefined ? {} : { requestTimeoutMs: config.requestTimeoutMs }),
  autoCompaction: { mode: "off" },
  logger,
  onFatal: () => process.exit(3),
});
const port = await startEtcdGrpc(
  {
    server: store.server,
    ...config.listenClient,
    tls:
      credentials === undefined
        ? undefined
        : { cert: credentials.cert, key: credentials.key, clientCa: credentials.ca },
    logger,
    registry: createRegistry("etcd-port"),
  },
  { platform },
);
process.stdout.write(`${JSON.stringify({ url: port.url } satisfies MemberReady)}\n`);
process.once("SIGTERM", () => {
  void port
    .close()
    .then(() => store.close())
    .then(() => process.exit(0));
});
// The parent process has exited.
process.stdin.on("end", () => process.exit(0)).resume();

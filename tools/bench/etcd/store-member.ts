// A store member with its etcd port and no Kubernetes API, comparable to an etcd process. One argument holds its
// configuration.
import { startEtcdGrpc } from "@triarch/etcd-grpc";
import { systemPlatform as platform } from "@triarch/platform";
import { createLogger, createRegistry, manageThreadMemory } from "@triarch/telemetry";
import type { MemberConfig } from "./clusters.ts";
import { startStore } from "../../../libs/store/etcd-server/test/start-store.ts";

manageThreadMemory();
const config = JSON.parse(process.argv[2] ?? "") as MemberConfig;
const logger = createLogger({ component: "store", levels: "warn" }, { platform });
const store = await startStore({
  name: config.name,
  dataDir: config.dataDir,
  clusterToken: "bench",
  initialMembers: config.members.map(({ name, peerUrl }) => ({ name, peerUrls: [peerUrl] })),
  clientUrls: [`https://${config.host}:${config.clientPort}`],
  listenPeer: { host: config.host, port: config.peerPort },
  peerTls: config.tls,
  quotaBytes: 8 * 1024 ** 3,
  logger,
  onFatal: (error) => {
    throw error;
  },
});
await startEtcdGrpc(
  {
    server: store.server,
    host: config.host,
    port: config.clientPort,
    tls: { cert: config.tls.cert, key: config.tls.key, clientCa: config.tls.ca },
    logger,
    registry: createRegistry("etcd"),
  },
  { platform },
);
process.on("SIGTERM", () => {
  void store.close().then(() => process.exit(0));
});

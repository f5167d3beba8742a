import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { startStoreMember, type RunningStore } from "@triarch/etcd-server";
import { systemPlatform as platform } from "@triarch/platform";
import { silentLogger } from "@triarch/telemetry";
import { freePorts } from "@triarch/test-support";
import { etcdctlFor, testCredentials, openPort, type Credentials, type CtlRun, type EtcdPort } from "./etcd-port.ts";
import { bcryptCost } from "./lone-store.ts";

/** Three members in this process, each on a disk of its own behind a real port with mutual TLS. */
export interface EtcdCluster {
  readonly ports: readonly EtcdPort[];
  readonly credentials: Credentials;
  /** Waits for a leader that all members follow. */
  leader(): Promise<EtcdPort>;
  /** Returns any follower. */
  follower(): Promise<EtcdPort>;
  /** Stops a member and closes its port, but keeps its data. */
  stop(port: EtcdPort): Promise<void>;
  /** Runs etcdctl with all endpoints. */
  readonly etcdctl: (...args: readonly string[]) => Promise<CtlRun>;
  close(): Promise<void>;
}

export async function startEtcdCluster(
  dir: string,
  names: readonly string[] = ["m1", "m2", "m3"],
): Promise<EtcdCluster> {
  const credentials = await testCredentials();
  const peerPorts = await freePorts(names.length);
  const initialMembers = names.map((name, i) => ({ name, peerUrls: [`http://127.0.0.1:${peerPorts[i]}`] }));
  const running = new Map<EtcdPort, RunningStore>();
  await Promise.all(
    names.map(async (name, i) => {
      const store = await startStoreMember(platform, {
        name,
        dataDir: join(dir, name),
        clusterToken: "test",
        initialMembers,
        clientUrls: [`https://${name}.test:2379`],
        listenPeer: { host: "127.0.0.1", port: peerPorts[i] ?? 0 },
        bcryptCost,
        logger: silentLogger,
        onFatal: (error) => {
          throw error;
        },
      });
      running.set(await openPort({ dir: join(dir, `client-${i}`), store, credentials }), store);
    }),
  );
  const ports = [...running.keys()].sort((left, right) => (left.memberId < right.memberId ? -1 : 1));
  const leader = async (): Promise<EtcdPort> => {
    for (;;) {
      const live = [...running.keys()];
      const id = live[0]?.server.leaderId() ?? 0n;
      const found = live.find(({ memberId }) => memberId === id);
      if (found !== undefined && live.every(({ server }) => server.leaderId() === id)) return found;
      await delay(10);
    }
  };
  await leader();
  const etcdctl = etcdctlFor({ dir: join(dir, "client"), urls: ports.map(({ url }) => url), credentials });
  return {
    ports,
    credentials,
    leader,
    async follower() {
      const id = (await leader()).memberId;
      const found = [...running.keys()].find(({ memberId }) => memberId !== id);
      if (found === undefined) throw new Error("no follower is running");
      return found;
    },
    async stop(port) {
      running.delete(port);
      await port.close();
    },
    etcdctl: (...args) => etcdctl({}, ...args),
    async close() {
      await Promise.all([...running.keys()].map((port) => port.close()));
    },
  };
}

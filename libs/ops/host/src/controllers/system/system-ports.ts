// The controllers' ports on a host: its clock, its data directory, TLS connections and child processes.
import { join } from "node:path";
import { MemberAccess, readEnrolledKeys, serverClient } from "@triarch/cluster-api";
import { connectEtcd } from "@triarch/etcd-grpc";
import {
  etcdTls,
  readKeyring,
  requireKeyPair,
  writeKeyring,
  type ClusterPaths,
  type Topology,
} from "@triarch/host-files";
import { addToLedger, readLedger, readOptionalFile } from "@triarch/pki";
import type { Platform } from "@triarch/platform";
import type { ControllerPorts, KeyFiles, StorePort } from "../ports.ts";
import { execProvider } from "./exec-provider.ts";
import { runScheduledDrill } from "./scheduled-drill.ts";

/** @param machine its topology is read for each client, since the servers and their addresses change */
export function systemPorts(platform: Platform, machine: { readonly topology: Topology }): ControllerPorts {
  const { paths } = machine.topology;
  return {
    clock: platform.clock,
    random: platform.random,
    after: (delayMs, callback) => platform.timers.after(delayMs, callback),
    api: (options) => serverClient(platform, machine.topology, options),
    store: storePort(platform, paths),
    keys: keyFiles(platform, paths),
    programs: {
      runDrill: (name, window, signal) => runScheduledDrill(platform, paths, name, window, signal),
      provider: (options) => execProvider(platform, options),
    },
  };
}

function storePort(platform: Platform, paths: ClusterPaths): StorePort {
  return {
    async call(target, call) {
      const client = connectEtcd({ ...target, tls: await etcdTls(paths, { platform }) }, { platform });
      return call(client).finally(() => client.close());
    },
    change: async (url, call) =>
      new MemberAccess([url], await etcdTls(paths, { platform }), { platform }).request(call),
  };
}

function keyFiles(platform: Platform, paths: ClusterPaths): KeyFiles {
  return {
    readKeyring: () => readKeyring(paths.pki, { platform }),
    writeKeyring: (keyring) => writeKeyring(paths.pki, keyring, { platform }),
    readLedger: () => readLedger(paths.pki, platform.clock.nowMs(), { platform }),
    addToLedger: async (entries) => void (await addToLedger(paths.pki, entries, { platform })),
    readAuthority: (name) => requireKeyPair(paths, name, { platform }),
    readServiceAccountKey: () => platform.files.readFile(join(paths.pki, "sa.key"), "utf8"),
    readEnrolledKeys: () => readEnrolledKeys(platform, paths.root),
    readSupervisorLog: () => readOptionalFile(join(paths.logs, "supervisor.log"), { platform }),
  };
}

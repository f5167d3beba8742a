// The controllers' ports on a real host: its clock, its data directory, TLS connections and child processes.
import { randomInt } from "node:crypto";
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { MemberAccess, serverClient } from "@triarch/access";
import { seededRng, systemClock } from "@triarch/base";
import { readEnrolledKeys } from "@triarch/enrollment";
import { connectEtcd } from "@triarch/etcd-grpc";
import {
  etcdTls,
  readKeyring,
  requireKeyPair,
  writeKeyring,
  type ClusterPaths,
  type Topology,
} from "@triarch/host-files";
import { addToLedger, readLedger } from "@triarch/pki";
import type { ControllerPorts, KeyFiles, StorePort } from "../ports.ts";
import { execProvider } from "./exec-provider.ts";
import { runRestoreDrill, runScheduledDrill } from "./scheduled-drill.ts";

/** @param machine its topology is read for each client, since the servers and their addresses change */
export function systemPorts(machine: { readonly topology: Topology }): ControllerPorts {
  const { paths } = machine.topology;
  return {
    clock: systemClock,
    rng: seededRng(randomInt(2 ** 32)),
    after: (delayMs, callback) => setTimeout(callback, delayMs),
    api: (options) => serverClient(machine.topology, options),
    store: storePort(paths),
    keys: keyFiles(paths),
    programs: {
      runDrill: (name, window, signal) => runScheduledDrill(paths, name, window, signal),
      runRestoreDrill: (keyFile, signal) => runRestoreDrill(paths, keyFile, signal),
      provider: execProvider,
    },
  };
}

function storePort(paths: ClusterPaths): StorePort {
  return {
    async call(target, call) {
      const client = connectEtcd({ ...target, tls: await etcdTls(paths) });
      return call(client).finally(() => client.close());
    },
    change: async (url, call) => new MemberAccess([url], await etcdTls(paths)).request(call),
  };
}

function keyFiles(paths: ClusterPaths): KeyFiles {
  return {
    readKeyring: () => readKeyring(paths.pki),
    writeKeyring: (keyring) => writeKeyring(paths.pki, keyring),
    readLedger: () => readLedger(paths.pki, systemClock.nowMs()),
    addToLedger: async (entries) => void (await addToLedger(paths.pki, entries)),
    readAuthority: (name) => requireKeyPair(paths, name),
    readServiceAccountKey: () => readFile(join(paths.pki, "sa.key"), "utf8"),
    readEnrolledKeys: () => readEnrolledKeys(paths.root),
  };
}

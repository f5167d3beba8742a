// A real API server in this process, all controllers on it, and a stand-in for scheduler and kubelets.
import { seededRng, systemClock, systemTimers } from "@triarch/base";
import { adminToken, standaloneMaster, startApiServer } from "@triarch/apiserver";
import { createKubeClient, resourceRefs, type KubeClient } from "@triarch/client";
import { systemPlatform } from "@triarch/platform";
import { nameOf } from "@triarch/reconcile";
import { createLogger, Registry } from "@triarch/telemetry";
import { createManager } from "../../src/manager.ts";
import { SharedInformers, type ControllerOptions } from "../../src/controller.ts";
import type { CredentialFlags } from "../../src/credentials/options.ts";
import { runNodeAgent } from "./node-agent.ts";
import { addNode, reportNode } from "./nodes.ts";
import type { VirtualTime } from "./virtual-time.ts";

const managerToken = "manager";
const managerUser = { name: "system:kube-controller-manager", uid: "", groups: [] };

export const nodeNames = ["n1", "n2", "n3"] as const;
export const rootCa = "-----BEGIN CERTIFICATE-----\ntest\n-----END CERTIFICATE-----\n";

export interface TestCluster {
  readonly client: KubeClient;
  readonly informers: SharedInformers;
  /** Nodes whose kubelet does nothing; the test may change it. */
  readonly silentNodes: Set<string>;
  readonly unreadyNodes: Set<string>;
  /** Stops the controllers in the middle of their work, and starts new ones with empty memory. */
  readonly changeLeader: () => Promise<void>;
  close(): Promise<void>;
}

export interface TestClusterOptions {
  readonly credentials?: CredentialFlags;
  readonly network?: Pick<ControllerOptions, "clusterCidr" | "network">;
  readonly time?: VirtualTime;
  /** Whether nodes post their status every 2 s of virtual time. */
  readonly heartbeats?: boolean;
  readonly controllerOptions?: Partial<ControllerOptions>;
  /** Wraps the client of each leader, to inject faults or stand in for an API. */
  readonly wrapClient?: (client: KubeClient) => KubeClient;
  readonly dataDir: string;
  /** Called before the informers start, to request those that the test reads. */
  readonly prepare: (informers: SharedInformers) => void;
  /** Absent: nodes need no heartbeat. */
  readonly nodeMonitorGracePeriodMs?: number;
}

export async function startCluster(options: TestClusterOptions): Promise<TestCluster> {
  const { dataDir, prepare, time, wrapClient = (client) => client, nodeMonitorGracePeriodMs = 3_600_000 } = options;
  const token = "sesame";
  const master = await startApiServer({
    ...(await standaloneMaster({
      dataDir,
      port: 0,
      token,
      secure: false,
      serviceCidr: "10.96.0.0/16",
      logLevels: "silent",
    })),
    tokens: [adminToken(token), { token: managerToken, user: managerUser }],
    // The controllers under test create the namespaces' default objects.
    furnishesNamespaces: false,
  });
  const [address] = master.addresses;
  if (address === undefined) throw new Error("the API server listens nowhere");
  const lackedRights: string[] = [];
  const logger = createLogger({
    component: "controllers",
    levels: "debug",
    destination: {
      write: (line) => {
        if (process.env["CONTROLLER_LOG"] !== undefined) process.stderr.write(line);
        if (/is forbidden: .*( cannot | not currently held)/.test(line)) lackedRights.push(line);
      },
    },
  });
  const [clock, rng] = [time ?? systemClock, seededRng(1)];
  const clientOf = (bearer: string) => {
    const access = { servers: [`http://${address.host}:${address.port}`], token: bearer, insecureSkipTlsVerify: false };
    return createKubeClient({ access, clock: systemClock, rng, userAgent: "controllers-test" });
  };
  const observed = (direct: KubeClient): KubeClient => time?.observe(direct) ?? direct;
  const client = observed(clientOf(token));
  // Each controller has only its role, as in a cluster. `close` fails if one lacked a permission.
  const managerClient = clientOf(managerToken);
  const lead = (): (() => Promise<void>) => {
    const term = new AbortController();
    const running = createManager(systemPlatform, {
      platform: systemPlatform,
      client: wrapClient(observed(managerClient)),
      withToken: (tokens) => wrapClient(observed(managerClient.withToken(tokens))),
      clock,
      timers: time ?? systemTimers,
      rng,
      logger,
      registry: new Registry(),
      options: {
        credentials: options.credentials ?? {},
        clusterCidr: "10.244.0.0/16",
        rootCa,
        nodeMonitorGracePeriodMs,
        ...options.network,
        ...options.controllerOptions,
      },
    }).run(term.signal);
    return () => {
      term.abort();
      return running;
    };
  };
  const informers = new SharedInformers(systemPlatform, { client, clock, rng, logger });
  const stop = new AbortController();
  prepare(informers);
  const [silentNodes, unreadyNodes] = [new Set<string>(), new Set<string>()];
  const agent = runNodeAgent(client, informers, { nodes: nodeNames, silent: silentNodes, time });
  for (const name of nodeNames) await addNode(client, name, name === "n1" ? { disk: "ssd" } : {});
  await informers.start(stop.signal);
  const heartbeat = (): void => {
    const alive = informers
      .get(resourceRefs.nodes)
      .lister.list()
      .map(nameOf)
      .filter((name) => !silentNodes.has(name));
    void Promise.allSettled(alive.map((name) => reportNode(client, name, !unreadyNodes.has(name))));
  };
  const heartbeats = options.heartbeats ? time?.every(2_000, heartbeat) : undefined;
  let resign = lead();
  const agentStopped = agent(stop.signal);
  return {
    client,
    informers,
    silentNodes,
    unreadyNodes,
    changeLeader: async () => {
      await resign();
      resign = lead();
    },
    close: async () => {
      heartbeats?.cancel();
      stop.abort();
      await Promise.all([resign(), agentStopped]);
      await Promise.all([client.close(), managerClient.close()]);
      await master.close();
      if (lackedRights.length > 0)
        throw new Error(`controllers may not do what they have to: ${[...new Set(lackedRights)].join("")}`);
    },
  };
}

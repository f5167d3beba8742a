// A real API server in this thread on a store in memory, all controllers on it, and a stand-in for scheduler and kubelets.
import type { Node } from "@triarch/apimachinery";
import { seededRng, systemClock } from "@triarch/base";
import { createKubeClient, resourceRefs, type KubeClient } from "@triarch/client";
import { memoryStore } from "@triarch/etcd-server";
import { adminToken, serveApi } from "@triarch/kube-apiserver";
import { systemPlatform } from "@triarch/platform";
import { nameOf, nodeReadiness } from "@triarch/reconcile";
import { createLogger, Registry, silentLogger } from "@triarch/telemetry";
import type { FakeClock } from "@triarch/test-support";
import { createManager } from "../../src/manager.ts";
import { SharedInformers, type ControllerOptions } from "../../src/controller.ts";
import type { CredentialFlags } from "../../src/credentials/options.ts";
import { runNodeAgent } from "./node-agent.ts";
import { addNode, reportNode } from "./nodes.ts";
import { Traffic } from "./traffic.ts";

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
  /** Resolves when only a timer can cause more work. */
  readonly settled: () => Promise<void>;
  /** The values in the store whose keys have the prefix, as Latin-1. */
  readonly storedRows: (prefix: string) => Promise<string[]>;
  close(): Promise<void>;
}

export interface TestClusterOptions {
  readonly credentials?: CredentialFlags;
  /** Absent: the API server generates one. */
  readonly serviceAccountKeyPem?: string;
  readonly network?: Pick<ControllerOptions, "clusterCidr" | "network">;
  readonly transformerOf?: Parameters<typeof serveApi>[1]["transformerOf"];
  readonly time?: FakeClock;
  /** Of the controllers' informers. Absent: real timers. */
  readonly informerTimers?: FakeClock;
  readonly onLog?: (line: string) => void;
  /** Whether nodes post their status every 2 s of virtual time, or only when it is outdated, as those with a Lease do. */
  readonly heartbeats?: "always" | "outdated";
  readonly controllerOptions?: Partial<ControllerOptions>;
  /** Wraps the client of each leader, to inject faults or stand in for an API. */
  readonly wrapClient?: (client: KubeClient) => KubeClient;
  /** Called before the informers start, to request those that the test reads. */
  readonly prepare?: (informers: SharedInformers) => void;
  /** Absent: nodes need no heartbeat. */
  readonly nodeMonitorGracePeriodMs?: number;
}

export async function startCluster(options: TestClusterOptions): Promise<TestCluster> {
  const { prepare, time, wrapClient = (client) => client, nodeMonitorGracePeriodMs = 3_600_000 } = options;
  const token = "sesame";
  const [clock, timers, rng] = [time ?? systemClock, time ?? systemPlatform.timers, seededRng(1)];
  const traffic = new Traffic();
  // The timeouts of the server and the connections stay on real time, since a request takes none of the fake.
  const platform = {
    ...systemPlatform,
    network: traffic.network,
    clock: { ...systemClock, nowMs: () => clock.nowMs() },
  };
  const store = memoryStore({ clock: systemClock });
  const server = await serveApi(platform, {
    store,
    listen: [{ host: "127.0.0.1", port: 0 }],
    tls: undefined,
    advertise: undefined,
    tokens: [adminToken(token), { token: managerToken, user: managerUser }],
    serviceAccountKeyPem: options.serviceAccountKeyPem,
    transformerOf: options.transformerOf,
    kubeletClient: undefined,
    serviceCidr: "10.96.0.0/16",
    logger: silentLogger,
    metrics: new Registry(),
  });
  const [address] = server.addresses;
  if (address === undefined) throw new Error("the API server listens nowhere");
  const lackedRights: string[] = [];
  const logger = createLogger(
    {
      component: "controllers",
      levels: "debug",
      destination: {
        write: (line) => {
          options.onLog?.(line);
          if (process.env["CONTROLLER_LOG"] !== undefined) process.stderr.write(line);
          if (/is forbidden: .*( cannot | not currently held)/.test(line)) lackedRights.push(line);
        },
      },
    },
    { platform: systemPlatform },
  );
  const clientOf = (bearer: string) => {
    const access = { servers: [`http://${address.host}:${address.port}`], token: bearer, insecureSkipTlsVerify: false };
    return createKubeClient({ access, clock: platform.clock, rng, userAgent: "controllers-test" }, { platform });
  };
  const client = traffic.observe(clientOf(token));
  // Each controller has only its role, as in a cluster. `close` fails if one lacked a permission.
  const managerClient = clientOf(managerToken);
  const lead = (): (() => Promise<void>) => {
    const term = new AbortController();
    const informerPlatform = { ...systemPlatform, timers: options.informerTimers ?? systemPlatform.timers };
    const running = createManager(informerPlatform, {
      platform: { ...systemPlatform, clock, timers },
      client: wrapClient(traffic.observe(managerClient)),
      withToken: (tokens) => wrapClient(traffic.observe(managerClient.withToken(tokens))),
      clock,
      timers,
      rng,
      logger,
      registry: new Registry(),
      options: {
        credentials: options.credentials ?? {},
        clusterCidr: "10.244.0.0/16",
        nodeMonitorGracePeriodMs,
        ...options.network,
        ...options.controllerOptions,
        get rootCa() {
          return options.controllerOptions?.rootCa ?? rootCa;
        },
      },
    }).run(term.signal);
    return () => {
      term.abort();
      return running;
    };
  };
  const informers = new SharedInformers(systemPlatform, { client, clock, rng, logger });
  const stop = new AbortController();
  prepare?.(informers);
  const [silentNodes, unreadyNodes] = [new Set<string>(), new Set<string>()];
  const agent = runNodeAgent(client, informers, { nodes: nodeNames, silent: silentNodes, time });
  for (const name of nodeNames) await addNode(client, clock, name, name === "n1" ? { disk: "ssd" } : {});
  await informers.start(stop.signal);
  const heartbeat = (): void => {
    const isOutdated = (node: Node) => nodeReadiness(node) !== (unreadyNodes.has(nameOf(node)) ? "False" : "True");
    const reporting = informers
      .get<Node>(resourceRefs.nodes)
      .lister.list()
      .filter((node) => options.heartbeats === "always" || isOutdated(node))
      .map(nameOf)
      .filter((name) => !silentNodes.has(name));
    void Promise.allSettled(reporting.map((name) => reportNode(client, clock, name, !unreadyNodes.has(name))));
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
    settled: () => traffic.settled(),
    storedRows: async (prefix) => {
      const { rows } = await store.list(prefix);
      return rows.map(({ value }) => Buffer.from(value).toString("latin1"));
    },
    close: async () => {
      heartbeats?.cancel();
      stop.abort();
      await Promise.all([resign(), agentStopped]);
      await Promise.all([client.close(), managerClient.close()]);
      await server.close();
      await store.close();
      if (lackedRights.length > 0)
        throw new Error(`controllers may not do what they have to: ${[...new Set(lackedRights)].join("")}`);
    },
  };
}

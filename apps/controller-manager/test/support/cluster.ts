// A real API server in this process, all controllers on it, and a stand-in for scheduler and kubelets.
import { seededRng, systemClock } from "@triarch/base";
import { adminToken, standaloneMaster, startApiServer } from "@triarch/apiserver";
import { createEventRecorder, createKubeClient, resourceRefs, type KubeClient } from "@triarch/client";
import type { Node } from "@triarch/apimachinery";
import { createLogger, createRegistry } from "@triarch/telemetry";
import { controllers } from "../../src/all-controllers.ts";
import { SharedInformers, type ControllerContext } from "../../src/controller.ts";
import type { CredentialFlags } from "../../src/credentials/options.ts";
import { runNodeAgent } from "./node-agent.ts";

const managerToken = "manager";
const managerUser = { name: "system:kube-controller-manager", uid: "", groups: [] };

export const nodeNames = ["n1", "n2", "n3"] as const;
export const rootCa = "-----BEGIN CERTIFICATE-----\ntest\n-----END CERTIFICATE-----\n";

export interface TestCluster {
  readonly client: KubeClient;
  readonly informers: SharedInformers;
  /** Nodes whose kubelet does nothing; the test may change it. */
  readonly silentNodes: Set<string>;
  close(): Promise<void>;
}

export interface TestClusterOptions {
  readonly credentials?: CredentialFlags;
  readonly network?: Pick<ControllerContext["options"], "clusterCidr" | "network">;
  readonly dataDir: string;
  /** Called before the informers start: ask there for those the test reads. */
  readonly prepare: (informers: SharedInformers) => void;
  /** Absent: nodes need no heartbeat. */
  readonly nodeMonitorGracePeriodMs?: number;
}

export async function startCluster(options: TestClusterOptions): Promise<TestCluster> {
  const { dataDir, prepare, nodeMonitorGracePeriodMs = 3_600_000 } = options;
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
    // The controllers under test do.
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
        if (/is forbidden: .*( cannot | not currently held)/.test(line)) lackedRights.push(line);
      },
    },
  });
  const [clock, rng] = [systemClock, seededRng(1)];
  const clientOf = (bearer: string): KubeClient =>
    createKubeClient({
      access: { servers: [`http://${address.host}:${address.port}`], token: bearer, insecureSkipTlsVerify: false },
      ...{ clock, rng, userAgent: "controllers-test" },
    });
  const client = clientOf(token);
  // With no more rights than in a cluster.
  const managerClient = clientOf(managerToken);
  const informers = new SharedInformers({ client: managerClient, clock, rng, logger });
  const stop = new AbortController();
  prepare(informers);
  const context: ControllerContext = {
    client: managerClient,
    informers,
    recorder: (component) => createEventRecorder({ client: managerClient, component, clock, rng }),
    clock,
    rng,
    logger,
    registry: createRegistry("test"),
    options: {
      credentials: options.credentials ?? {},
      clusterCidr: "10.244.0.0/16",
      rootCa,
      nodeMonitorGracePeriodMs,
      ...options.network,
    },
  };
  const running = controllers.map((make) => make(context));
  const silentNodes = new Set<string>();
  const agent = runNodeAgent(client, informers, { nodes: nodeNames, silent: silentNodes });
  for (const name of nodeNames) {
    const now = new Date().toISOString().replace(/\.\d+Z$/, "Z");
    const ready = { type: "Ready", status: "True", lastHeartbeatTime: now, lastTransitionTime: now };
    const node = await client.create<Node>(resourceRefs.nodes, { metadata: { name } });
    await client.update(resourceRefs.nodes, { ...node, status: { conditions: [ready] } }, { subresource: "status" });
  }
  await informers.start(stop.signal);
  const done = Promise.all([...running.map((one) => one.run(stop.signal)), agent(stop.signal)]);
  return {
    client,
    informers,
    silentNodes,
    close: async () => {
      stop.abort();
      await done;
      await Promise.all([client.close(), managerClient.close()]);
      await master.close();
      if (lackedRights.length > 0)
        throw new Error(`controllers may not do what they have to: ${[...new Set(lackedRights)].join("")}`);
    },
  };
}

// The token of a pool's machine. It admits only that name, and is deleted once the machine is ready or given up.
import type { Secret } from "@triarch/apimachinery";
import { bootstrapSecretName, bootstrapTokenSecret, generateBootstrapToken } from "@triarch/auth";
import { callApi, objectPath, readTls, type Topology } from "@triarch/data-dir";
import { publicKeyPin } from "@triarch/pki";
import { machineLabels, zoneLabel, poolLabel, type NodePool, type PoolMachine } from "@triarch/pool-plan";
import { formatJoinToken, joinGroup, tokenHostKey } from "../../join/protocol.ts";

const secretsPath = "/api/v1/namespaces/kube-system/secrets";

export interface JoinOffer {
  readonly pool: NodePool;
  readonly machine: PoolMachine;
  readonly joinUrl: string;
  readonly expiresAtMs: number;
}

/** Stores the token. @returns the agent's configuration file, in JSON, which is also YAML */
export async function issueAgentConfig(topology: Topology, offer: JoinOffer): Promise<string> {
  const { pool, machine, joinUrl, expiresAtMs } = offer;
  const { secret } = generateBootstrapToken();
  const id = machine.tokenId ?? "";
  const bootstrap = { id, secret, token: `${id}.${secret}` };
  const description = `for ${machine.name} of NodePool ${pool.metadata.name}`;
  const stored = bootstrapTokenSecret(bootstrap, { groups: [joinGroup("agent")], expiresAtMs, description });
  await callApi(topology, secretsPath, {
    body: { ...stored, data: { ...stored.data, [tokenHostKey]: btoa(machine.name) } },
  });
  const caPin = publicKeyPin((await readTls(topology.paths, "admin")).caPem);
  const labels = machineLabels(pool, machine.zone);
  const config = {
    join: joinUrl,
    token: formatJoinToken({ bootstrap, caPin }),
    name: machine.name,
    zone: labels[zoneLabel],
    // A kubelet may not give itself every label, so the pool sets the others.
    "node-label": [`${poolLabel}=${pool.metadata.name}`],
    "node-taint": pool.spec.taints?.map(({ key, value = "", effect }) => `${key}=${value}:${effect}`),
  };
  return `${JSON.stringify(config)}\n`;
}

/** The id comes from the pool's status, so only a token that was issued for this machine is deleted. */
export async function deleteToken(topology: Topology, { name, tokenId }: PoolMachine): Promise<void> {
  if (tokenId === undefined) return;
  const path = objectPath(secretsPath, bootstrapSecretName(tokenId));
  const stored = await callApi<Secret>(topology, path);
  if (stored?.data?.[tokenHostKey] === btoa(name)) await callApi(topology, path, { method: "DELETE" });
}

// The token of a pool's machine. It admits only that name, and is deleted once the machine is ready or given up.
import { formatJoinToken, ifExists, joinGroup, objectKey, tokenHostKey } from "@triarch/cluster-api";
import type { Secret } from "@triarch/apimachinery";
import { bootstrapSecretName, bootstrapTokenSecret, generateBootstrapToken } from "@triarch/auth";
import { resourceRefs, type KubeClient } from "@triarch/client";
import { publicKeyPin } from "@triarch/pki";
import { machineLabels, zoneLabel, poolLabel, type NodePool, type PoolMachine } from "@triarch/plans";
import type { LeaderPass } from "../leader-task.ts";

const namespace = "kube-system";

export interface JoinOffer {
  readonly pool: NodePool;
  readonly machine: PoolMachine;
  readonly joinUrl: string;
  readonly expiresAtMs: number;
}

/** Stores the token. @returns the agent's configuration file, in JSON, which is also YAML */
export async function issueAgentConfig(
  { kube, keys, random }: Pick<LeaderPass, "kube" | "keys" | "random">,
  offer: JoinOffer,
): Promise<string> {
  const { pool, machine, joinUrl, expiresAtMs } = offer;
  const { secret } = generateBootstrapToken({ platform: { random } });
  const id = machine.tokenId ?? "";
  const bootstrap = { id, secret, token: `${id}.${secret}` };
  const description = `for ${machine.name} of NodePool ${pool.metadata.name}`;
  const stored = bootstrapTokenSecret(bootstrap, { groups: [joinGroup("agent")], expiresAtMs, description });
  const data = { ...stored.data, [tokenHostKey]: btoa(machine.name) };
  await kube.create<Secret>(resourceRefs.secrets, { ...stored, metadata: { ...stored.metadata, namespace }, data });
  const caPin = publicKeyPin((await keys.readAuthority("ca")).certificatePem);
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
export async function deleteToken(kube: KubeClient, { name, tokenId }: PoolMachine): Promise<void> {
  if (tokenId === undefined) return;
  const key = objectKey(bootstrapSecretName(tokenId), namespace);
  const stored = await ifExists(kube.get<Secret>(resourceRefs.secrets, key));
  if (stored?.data?.[tokenHostKey] === btoa(name)) await ifExists(kube.delete(resourceRefs.secrets, key));
}

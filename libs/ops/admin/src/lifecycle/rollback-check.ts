// `triarch upgrade --check-rollback`: finds the objects that need this version, or its Kubernetes release. It changes nothing.
import { objectRefs, openCluster, type ClusterObject, type ClusterTarget } from "@triarch/cluster-api";
import { resourcesWithNewUses } from "@triarch/api";
import { kubernetesVersion, typed, type JsonObject, type Node, type PersistentVolume } from "@triarch/apimachinery";
import { resourceRefs, type KubeClient, type KubeObject, type ResourceRef } from "@triarch/client";
import { messageOf, OperationError } from "@triarch/reporting";
import type { Abortable, WithPlatform } from "@triarch/platform";
import { ignoreNotFound } from "../cluster/objects.ts";
import { newUses, previousVersion } from "./previous-version.ts";
import { obstacleOf, type RollbackObstacle, rollbackObstacle } from "./rollback-obstacles.ts";
import { volumeNotes, volumeUses } from "./rollback-volumes.ts";

export interface RollbackCheck {
  /** The previous version, such as `0.6.0`. */
  readonly version: string;
  /** The Kubernetes release of the previous version, such as `1.37`. */
  readonly kubernetes: string;
  readonly obstacles: readonly RollbackObstacle[];
  /** New kinds that could not be read, because the cluster serves the previous release now. */
  readonly hiddenKinds: readonly string[];
  /** What the roll-back means for the volumes, with the remedies. */
  readonly notes: readonly string[];
}

const pageObjectsMax = 500;
const requestTimeoutMs = 30_000;

/** @throws OperationError "unavailable" if any resource cannot be listed */
export async function checkRollback(
  target: ClusterTarget,
  { platform, signal }: WithPlatform & Abortable,
): Promise<RollbackCheck> {
  const cluster = await openCluster(target, { platform });
  const client = await cluster.connect("triarch-lifecycle", requestTimeoutMs);
  try {
    return await findRollbackObstacles(client, previousVersion, signal);
  } finally {
    await client.close();
  }
}

export async function findRollbackObstacles(
  client: KubeClient,
  previous: typeof previousVersion,
  signal?: AbortSignal,
): Promise<RollbackCheck> {
  const obstacles: RollbackObstacle[] = [];
  const hiddenKinds: string[] = [];
  const isSameRelease = previous.kubernetes === `${kubernetesVersion.major}.${kubernetesVersion.minor}`;
  for (const resource of isSameRelease ? [] : resourcesWithNewUses()) {
    const found = await collectFrom(client, resource, (object) => rollbackObstacle(resource, object), signal);
    if (found === undefined) hiddenKinds.push(resource.kind);
    else obstacles.push(...found);
  }
  for (const { resource, fieldsOf } of newUses) {
    const check = (object: JsonObject): RollbackObstacle | undefined => {
      const fields = fieldsOf(object);
      return fields.length === 0 ? undefined : obstacleOf(resource.kind, object, fields);
    };
    // Bare API servers have no kinds of triarch.dev.
    obstacles.push(...((await collectFrom(client, resource, check, signal)) ?? []));
  }
  const volumes = await checkVolumes(client, previous.triarch, signal);
  return {
    version: previous.triarch,
    kubernetes: previous.kubernetes,
    obstacles: [...obstacles, ...volumes.obstacles],
    hiddenKinds,
    notes: volumes.notes,
  };
}

/** Only its node says whether a volume is in a pool. */
async function checkVolumes(
  client: KubeClient,
  version: string,
  signal: AbortSignal | undefined,
): Promise<Pick<RollbackCheck, "obstacles" | "notes">> {
  const nodes = (await collectFrom(client, resourceRefs.nodes, (object) => typed<Node>(object), signal)) ?? [];
  const byName = new Map(nodes.map((node) => [node.metadata?.name, node]));
  const check = (object: JsonObject): RollbackObstacle | undefined => {
    const uses = volumeUses(typed<PersistentVolume>(object), byName);
    return uses.length === 0 ? undefined : obstacleOf("PersistentVolume", object, uses);
  };
  const obstacles = (await collectFrom(client, resourceRefs.persistentVolumes, check, signal)) ?? [];
  const clusters = await collectFrom(client, objectRefs.clusters, (object) => typed<ClusterObject>(object), signal);
  return {
    obstacles,
    notes: volumeNotes(
      obstacles.flatMap(({ fields }) => fields),
      clusters?.[0],
      version,
      nodes,
    ),
  };
}

/** @returns undefined if the resource is not served */
async function collectFrom<Found>(
  client: KubeClient,
  resource: ResourceRef,
  check: (object: JsonObject) => Found | undefined,
  signal: AbortSignal | undefined,
): Promise<Found[] | undefined> {
  const found: Found[] = [];
  let next: string | undefined;
  do {
    signal?.throwIfAborted();
    const page = await client
      .list<KubeObject & JsonObject>(resource, { limit: pageObjectsMax, ...(next !== undefined && { continue: next }) })
      .catch(ignoreNotFound)
      .catch((cause: unknown) => {
        const remedy = "run it as an administrator, once `triarch status` shows a quorum";
        throw new OperationError("unavailable", `cannot list ${resource.resource}: ${messageOf(cause)}`, {
          remedy,
          cause,
        });
      });
    if (page === undefined) return undefined;
    found.push(...page.items.map(check).filter((result) => result !== undefined));
    next = page.metadata.continue || undefined;
  } while (next !== undefined);
  return found;
}

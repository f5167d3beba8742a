// `triarch upgrade --check-rollback`: finds the objects that need this version, or its Kubernetes release. It changes nothing.
import { openCluster, type ClusterTarget } from "@triarch/cluster-api";
import { resourcesWithNewUses } from "@triarch/api";
import { kubernetesVersion, type JsonObject } from "@triarch/apimachinery";
import type { KubeClient, KubeObject, ResourceRef } from "@triarch/client";
import { messageOf, OperationError } from "@triarch/reporting";
import type { Abortable, WithPlatform } from "@triarch/platform";
import { ignoreNotFound } from "../cluster/objects.ts";
import { newUses, previousVersion } from "./previous-version.ts";
import { obstacleOf, type RollbackObstacle, rollbackObstacle } from "./rollback-obstacles.ts";

export interface RollbackCheck {
  /** The previous version, such as `0.6.0`. */
  readonly version: string;
  /** The Kubernetes release of the previous version, such as `1.37`. */
  readonly kubernetes: string;
  readonly obstacles: readonly RollbackObstacle[];
  /** New kinds that could not be read, because the cluster serves the previous release now. */
  readonly hiddenKinds: readonly string[];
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
    const found = await obstaclesAmong(client, resource, (object) => rollbackObstacle(resource, object), signal);
    if (found === undefined) hiddenKinds.push(resource.kind);
    else obstacles.push(...found);
  }
  for (const { resource, fieldsOf } of newUses) {
    const check = (object: JsonObject): RollbackObstacle | undefined => {
      const fields = fieldsOf(object);
      return fields.length === 0 ? undefined : obstacleOf(resource.kind, object, fields);
    };
    // Bare API servers have no kinds of triarch.dev.
    obstacles.push(...((await obstaclesAmong(client, resource, check, signal)) ?? []));
  }
  return { version: previous.triarch, kubernetes: previous.kubernetes, obstacles, hiddenKinds };
}

/** @returns undefined if the resource is not served */
async function obstaclesAmong(
  client: KubeClient,
  resource: ResourceRef,
  check: (object: JsonObject) => RollbackObstacle | undefined,
  signal: AbortSignal | undefined,
): Promise<RollbackObstacle[] | undefined> {
  const obstacles: RollbackObstacle[] = [];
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
    obstacles.push(...page.items.flatMap((object) => check(object) ?? []));
    next = page.metadata.continue || undefined;
  } while (next !== undefined);
  return obstacles;
}

// What differs, for a recovery, between the directory of a local cluster and that of an installed server.
import { serversOf } from "@triarch/cluster-api";
import { ownEndpoint, type DirectoryOf } from "@triarch/host-files";
import type { ServerEndpoint } from "@triarch/plans";
import type { Platform } from "@triarch/platform";
import { localTarget, serverTarget, type Target } from "./target.ts";

export interface Deployment {
  /** As the directory lists them. The store may know more. */
  readonly servers: readonly ServerEndpoint[];
  /** A standby on this machine. That list has only voters, but its store may be the best that is left. */
  readonly standby?: ServerEndpoint | undefined;
  /** The folder of each store on this machine, by its member's name. */
  readonly stores: ReadonlyMap<string, string>;
  /** Whether learners join a rebuilt store by themselves. */
  readonly learnersRejoin: boolean;
  /** @param servers those of the old store, which the new incarnation admits */
  readonly target: (platform: Platform, servers: readonly ServerEndpoint[]) => Target;
}

export function deploymentOf(directory: DirectoryOf<"local" | "server">): Deployment {
  return directory.kind === "local" ? localDeployment(directory) : installedDeployment(directory);
}

function localDeployment({ spec, paths }: DirectoryOf<"local">): Deployment {
  return {
    servers: serversOf({ spec }),
    stores: new Map(spec.masters.map(({ name }) => [name, paths.member(name)])),
    learnersRejoin: false,
    target: (platform) => localTarget(platform, spec),
  };
}

function installedDeployment({ spec, paths }: DirectoryOf<"server">): Deployment {
  return {
    servers: spec.servers,
    standby: spec.learner === true ? ownEndpoint(spec) : undefined,
    stores: new Map([[spec.name, paths.store]]),
    learnersRejoin: true,
    target: (platform, servers) => serverTarget(platform, spec, { ...spec, servers }),
  };
}

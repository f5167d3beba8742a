// The state of the cluster for a user who is no administrator. `/readyz` of each server is open to every user and needs
// no quorum. The rest is in objects, each of which the user may be forbidden to read.
import { componentsAndNodes, hostProblems, readClusterObject, readHosts, type NamedHostStatus } from "@triarch/admin";
import { loadKubeconfig } from "@triarch/client";
import type { Problem } from "@triarch/console-model";
import { systemPlatform } from "@triarch/platform";
import type { Connection } from "./connection.ts";
import { identityOf, type ClusterFacts, type ServerFacts } from "./facts.ts";
import { ignoreForbidden, problemOf } from "./problem.ts";

type Objects = Pick<ClusterFacts, "hosts" | "nodes" | "object" | "components" | "problems">;

const nothing: Objects = { hosts: undefined, nodes: undefined, object: undefined, components: [], problems: [] };

export class ApiFacts {
  readonly #connection: Connection;

  constructor(connection: Connection) {
    this.#connection = connection;
  }

  async read(): Promise<ClusterFacts> {
    const { servers: urls } = await loadKubeconfig(this.#connection.kubeconfig, { platform: systemPlatform });
    const probed = await Promise.all(urls.map((url) => this.#probe(url)));
    const isAvailable = probed.some(({ role }) => role === "serving");
    const objects = isAvailable
      ? await this.#readObjects().catch((error: unknown) => ({ ...nothing, problems: [problemOf(error)] }))
      : nothing;
    const servers = (objects.hosts ?? []).filter(({ role }) => role === "server").map(serverOf);
    return {
      ...objects,
      access: "api",
      isAvailable,
      failuresTolerated: objects.object?.status?.failuresTolerated,
      servers: servers.length > 0 ? servers : probed,
      virtualIpHolders: [],
      backups: undefined,
      volumeLocation: objects.object?.status?.backup?.volumes?.location,
      apiUrls: urls.filter((_url, i) => probed[i]?.role !== "unreachable"),
    };
  }

  async #probe(url: string): Promise<ServerFacts> {
    const response = await this.#connection.getFrom(url, "/readyz").catch(() => undefined);
    const server = { name: new URL(url).host, address: "" };
    if (response === undefined) return { ...server, role: "unreachable" };
    // Rejected credentials say nothing against the server. They are reported when the objects are read.
    return { ...server, role: response.statusCode < 500 ? "serving" : "not ready" };
  }

  async #readObjects(): Promise<Objects> {
    const client = await this.#connection.client();
    const [hosts, object, api] = await Promise.all([
      readHosts(client).catch(ignoreForbidden),
      readClusterObject(client).catch(ignoreForbidden),
      componentsAndNodes(client, { platform: systemPlatform }).catch(ignoreForbidden),
    ]);
    const notReady = (api?.nodes ?? []).filter(({ ready }) => !ready);
    const unreachable = (hosts ?? []).filter(({ role, state }) => role === "server" && state === "Unreachable");
    const remedy = "an administrator can find the cause with `triarch status`";
    const problems: Problem[] = [
      ...unreachable.map(({ name }) => ({ code: "member", message: `${name} is unreachable`, remedy })),
      ...(hosts ?? []).flatMap(hostProblems),
      ...notReady.map(({ name }) => ({ code: "nodeNotReady", message: `node ${name} is not ready`, remedy })),
    ];
    const components = (api?.components ?? []).map(({ name, holder }) => ({ name, server: identityOf(holder) }));
    return { hosts, object, nodes: api?.nodes, components, problems };
  }
}

function serverOf({ name, address, state, memberRole = "none" }: NamedHostStatus): ServerFacts {
  const roles = { leader: "leader", voter: "follower", learner: "learner", none: "unreachable" } as const;
  return { name, address, role: state === "Unreachable" ? "unreachable" : roles[memberRole] };
}

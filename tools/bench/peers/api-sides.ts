// Three servers without their controllers, and three kube-apiservers on etcd.
import { join } from "node:path";
import { readKubeconfig, type ClusterAccess } from "@triarch/client";
import { systemPlatform as platform } from "@triarch/platform";
import { ApiFixture } from "../api/fixture.ts";
import { Peer } from "../api/peer.ts";
import { freeBasePort } from "../servers.ts";

export interface ApiSide {
  /** An administrator's, with the address of each server. */
  readonly access: ClusterAccess;
  readonly pids: readonly number[];
}

export interface ApiSides {
  readonly ours: ApiSide;
  readonly peer: ApiSide;
  /** The folder of triarch's certificates. */
  readonly pki: string;
}

/** Resolves once pods can be created in `namespace` on both sides. */
export async function startApiSides(
  resources: AsyncDisposableStack,
  dir: string,
  namespace: string,
): Promise<ApiSides> {
  const fixture = resources.adopt(await ApiFixture.start(await freeBasePort([23_000, 23_100])), (own) => own.close());
  await fixture.makeNamespace(namespace);
  await fixture.leaveServersAlone();
  const peer = await Peer.start(dir, namespace);
  if (peer === undefined) throw new Error("kube-apiserver and etcd are not on the PATH");
  resources.defer(() => peer.close());
  const { kubeconfig, apiUrls, dataDir } = fixture.cluster;
  const access = { ...(await readKubeconfig(kubeconfig, () => undefined, { platform })), servers: apiUrls };
  return { ours: { access, pids: await fixture.serverPids() }, peer, pki: join(dataDir, "pki") };
}

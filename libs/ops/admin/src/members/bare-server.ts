// Adds a server that the operator starts, from a configuration file of its own.
import { MemberAccess, openCluster, type AccessOptions } from "@triarch/cluster-api";
import { assertDefined } from "@triarch/base";
import { usageError } from "@triarch/reporting";
import type { WithPlatform } from "@triarch/platform";

/** Adds the learner. @returns its id and the server's configuration */
export async function addBareServer(
  { name, peerUrl, clientUrl }: Readonly<Record<"name" | "peerUrl" | "clientUrl", string>>,
  options: AccessOptions,
  { platform }: WithPlatform,
): Promise<{ readonly id: bigint; readonly config: object }> {
  if (!URL.canParse(peerUrl) || !URL.canParse(clientUrl)) throw usageError("--peer-url and --client-url must be URLs");
  const cluster = options.endpoints === undefined ? await openCluster(options, { platform }) : undefined;
  const access = cluster === undefined ? await MemberAccess.open(options, { platform }) : MemberAccess.of(cluster);
  const { member } = await access.request((client) => client.memberAdd({ peerUrls: [peerUrl], isLearner: true }));
  const { clusterId, members } = await access.view();
  const id = assertDefined(member, "the store returns the member that it has added").id;
  const initialCluster = Object.fromEntries(
    members.map((listed) => [
      listed.id === id ? name : listed.name,
      {
        peerUrl: listed.peerUrls[0] ?? "",
        ...(listed.id === id
          ? { clientUrl }
          : listed.clientUrls[0] === undefined
            ? {}
            : { clientUrl: listed.clientUrls[0] }),
        id: listed.id.toString(16),
      },
    ]),
  );
  const pair = (what: string) => ({ certFile: `pki/${name}-${what}.crt`, keyFile: `pki/${name}-${what}.key` });
  const config = {
    name,
    dataDir: name,
    // It only distinguishes new clusters. The ids below identify this cluster.
    clusterToken: cluster?.clusterId ?? clusterId.toString(16),
    join: "existing",
    clusterId: clusterId.toString(16),
    initialCluster,
    api: { listen: [`${new URL(clientUrl).hostname}:6443`], ...pair("apiserver"), clientCaFile: "pki/ca.crt" },
    serviceAccounts: { keyFile: "pki/sa.key" },
    etcd: { listen: new URL(clientUrl).host, ...pair("etcd"), clientCaFile: "pki/etcd-ca.crt" },
    peer: { listen: new URL(peerUrl).host, ...pair("peer"), caFile: "pki/peer-ca.crt" },
  };
  return { id, config };
}

// The same requests to a cluster of one server, as several identities and from several networks.
import { createCa, issueCertificate, type KeyPair } from "@triarch/pki";
import { type LabHost, quoted } from "../lab/lab-host.ts";
import { shared } from "./move-site.ts";
import type { SourceCluster } from "./source-cluster.ts";

/** The status code, by network, identity and request. It is 0 if the connection or its handshake has failed. */
export type Responses = ReadonlyMap<string, number>;

const tls = "/var/lib/rancher/k3s/server/tls";
const certificate = (name: string) => `--cert ${shared}/${name}.crt --key ${shared}/${name}.key`;
const identities = {
  nobody: "",
  "a false token": "--oauth2-bearer false",
  "a service account": `--oauth2-bearer $(cat ${shared}/token)`,
  "a user without a role": certificate("user"),
  "another node": certificate("node"),
  "an administrator of another CA": certificate("other-ca"),
  "the administrator": certificate("admin"),
};

const dryRun = (path: string, object: object): string =>
  `https://$SERVER:6443/api/v1/namespaces/${path}?dryRun=All --json ${quoted([JSON.stringify(object)])}`;
const pod = (securityContext: object) => ({
  metadata: { name: "probe" },
  spec: { containers: [{ name: "probe", image: "none", securityContext }] },
});
const service = (spec: object) => ({ metadata: { name: "probe" }, spec: { ports: [{ port: 80 }], ...spec } });
const requests = {
  version: "https://$SERVER:6443/version",
  readiness: "https://$SERVER:6443/readyz",
  "the API's metrics": "https://$SERVER:6443/metrics",
  "a Secret": "https://$SERVER:6443/api/v1/namespaces/shop/secrets/db",
  "all pods": "https://$SERVER:6443/api/v1/pods",
  "a new Service": dryRun("shop/services", service({})),
  "an external IP": dryRun("shop/services", service({ externalIPs: ["192.0.2.99"] })),
  "a new pod": dryRun("closed/pods", pod({})),
  "a privileged pod": dryRun("closed/pods", pod({ privileged: true })),
  "the kubelet's pods": "https://$SERVER:10250/pods",
  "the kubelet's read-only port": "http://$SERVER:10255/pods",
  "the store": "https://$SERVER:2379/version",
  "the store without TLS": "http://$SERVER:2379/version",
  "the store's peers": "https://$SERVER:2380/version",
};

/** Gives the old cluster the identities, a binding for anonymous requests, and a namespace with Pod Security. */
export async function prepareProbes(old: SourceCluster): Promise<void> {
  const validity = { nowMs: Date.now(), validityDays: 2 };
  const read = (file: string) => old.run(`cat ${tls}/${file}`);
  const clientCa = { certificatePem: await read("client-ca.crt"), keyPem: await read("client-ca.key") };
  const issue = async (name: string, ca: KeyPair, commonName: string, group: string): Promise<void> => {
    const pair = await issueCertificate(ca, { commonName, organizations: [group], usages: ["client"], ...validity });
    const write = `echo "$CERTIFICATE" > ${shared}/${name}.crt; echo "$KEY" > ${shared}/${name}.key`;
    await old.run(write, { CERTIFICATE: pair.certificatePem, KEY: pair.keyPem });
  };
  await issue("user", clientCa, "user", "staff");
  await issue("node", clientCa, "system:node:other", "system:nodes");
  await issue("admin", clientCa, "admin", "system:masters");
  await issue("other-ca", await createCa({ commonName: "client", ...validity }), "admin", "system:masters");
  await old.run(`kubectl -n shop create token default > ${shared}/token
    kubectl create clusterrolebinding left-over --clusterrole=cluster-admin --user=system:anonymous
    kubectl create namespace closed
    kubectl label namespace closed pod-security.kubernetes.io/enforce=baseline
    kubectl -n closed wait serviceaccount/default --for=create`);
}

/** @param outsider any other machine */
export async function probe(server: LabHost, outsider: LabHost): Promise<Responses> {
  const webPid = "$(docker inspect --format '{{.State.Pid}}' $(docker ps --quiet --latest --filter name=_web_web-))";
  const networks = [
    { network: "another machine", host: outsider, enter: "", address: server.address },
    { network: "a pod", host: server, enter: `nsenter --net --target ${webPid}`, address: server.address },
    { network: "loopback", host: server, enter: "", address: "127.0.0.1" },
  ];
  const responses = new Map<string, number>();
  for (const { network, host, enter, address } of networks) {
    const probes = Object.entries(identities).flatMap(([identity, credentials]) =>
      Object.entries(requests).map(([request, target]) => ({
        name: `from ${network}, ${identity}: ${request}`,
        line: `$enter curl --noproxy '*' -ksm5 -o /dev/null -w '%{http_code}\\n' ${credentials} ${target} || true`,
      })),
    );
    const script = [`enter="${enter}"`, ...probes.map(({ line }) => line)].join("\n");
    const codes = (await host.run(script, { SERVER: address })).trim().split("\n");
    if (codes.length !== probes.length) throw new Error(`${codes.length} responses to ${probes.length} requests`);
    for (const [index, { name }] of probes.entries()) responses.set(name, Number(codes[index]));
  }
  return responses;
}

const isDenied = (code: number | undefined): boolean => code === 0 || code === 401 || code === 403;

/** The requests that were denied before, and are not now. */
export function opened(before: Responses, after: Responses): string[] {
  return [...before].flatMap(([name, code]) => (isDenied(code) && !isDenied(after.get(name)) ? name : []));
}

// Every certificate that a topology needs. There are four CAs: `ca` for the Kubernetes API, `etcd-ca` and `peer-ca` so
// that no Kubernetes identity can open the store, and `front-proxy-ca`, whose client may assert any user's identity.
import { isIPv4, isIPv6 } from "node:net";
import { join } from "node:path";
import type { CertificateNames } from "@triarch/pki";
import { settingList, typedSettings, type Settings } from "@triarch/plans";
import type { caNames } from "../specs/bundle.ts";
import type { ClusterPaths } from "../specs/cluster-spec.ts";
import { serviceAddress, type ServerPlan, type Topology } from "../topology/topology.ts";

/** Only servers have a serving certificate with this common name. */
export const serverCommonName = "kube-apiserver";

export interface Identity extends CertificateNames {
  /** The base name of its files in the pki folder. */
  readonly name: string;
  readonly ca: (typeof caNames)[number];
  readonly usages: readonly ("client" | "server")[];
  /** The endpoints in its kubeconfig; absent if it has none. */
  readonly kubeconfig?: "api" | "apiFromWorkers";
}

/** The leaf certificates of this machine. */
export function identitiesOf({ servers, workers, settings }: Topology): readonly Identity[] {
  return [
    ...(servers.length === 0 ? [] : controlPlaneClients),
    ...servers.flatMap((server) => serverIdentities(server, settings)),
    ...workers.flatMap(workerIdentities),
  ];
}

/** The only certificates that a server signs for an agent. */
export function workerIdentities({ name, ip }: { readonly name: string; readonly ip: string }): readonly Identity[] {
  const commonName = `system:node:${name}`;
  return [
    { name: `${name}-kubelet-server`, ca: "ca", commonName, dnsNames: [name], ipAddresses: [ip], usages: ["server"] },
    client(`${name}-kubelet`, commonName, { organizations: ["system:nodes"], kubeconfig: "apiFromWorkers" }),
    client(`${name}-proxy`, "system:kube-proxy", { kubeconfig: "apiFromWorkers" }),
  ];
}

/** The DNS names and addresses under which clients reach any API server. */
export function apiServerNames(settings: Settings): readonly string[] {
  const service = "kubernetes.default.svc";
  const builtIn = [
    "localhost",
    "kubernetes",
    "kubernetes.default",
    service,
    `${service}.${typedSettings(settings).clusterDomain}`,
  ];
  return [
    ...builtIn,
    serviceAddress(settings, 1),
    ...typedSettings(settings).tlsSan,
    ...settingList(settings, "virtual-ip"),
  ];
}

/** The kubeconfig file of an identity. */
export function kubeconfigOf(paths: ClusterPaths, name: string): string {
  return name === "admin" ? paths.kubeconfig : join(paths.config, `${name}.kubeconfig`);
}

function client(name: string, commonName: string, rest: Partial<Identity> = {}): Identity {
  return { name, commonName, ca: "ca", usages: ["client"], ...rest };
}

const controlPlaneClients: readonly Identity[] = [
  client("admin", "kubernetes-admin", { organizations: ["system:masters"], kubeconfig: "api" }),
  client("scheduler", "system:kube-scheduler", { kubeconfig: "api" }),
  client("controller-manager", "system:kube-controller-manager", { kubeconfig: "api" }),
  client("host-proxy", "system:kube-proxy", { kubeconfig: "api" }),
  client("balancer", "system:triarch-balancer", { kubeconfig: "api" }),
  client("kubelet-client", "kube-apiserver-kubelet-client"),
  client("etcd-client", "root", { ca: "etcd-ca" }),
  client("front-proxy-client", "front-proxy-client", { ca: "front-proxy-ca" }),
];

function serverIdentities({ name, addresses }: ServerPlan, settings: Settings): readonly Identity[] {
  const names = [...addresses, ...apiServerNames(settings)];
  const member = { commonName: name, dnsNames: ["localhost"], ipAddresses: addresses };
  return [
    {
      name: `${name}-apiserver`,
      ca: "ca",
      commonName: serverCommonName,
      dnsNames: names.filter((value) => !isAddress(value)),
      ipAddresses: names.filter(isAddress),
      usages: ["server"],
    },
    { ...member, name: `${name}-etcd`, ca: "etcd-ca", usages: ["server"] },
    { ...member, name: `${name}-peer`, ca: "peer-ca", usages: ["server", "client"] },
  ];
}

/** `isIP` would compile Node's pattern for IPv6 at the first DNS name, which takes 9 ms of a short command. */
function isAddress(name: string): boolean {
  return name.includes(":") ? isIPv6(name) : isIPv4(name);
}

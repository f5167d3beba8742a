// Every setting of `server`, `agent` and `up`. One table yields the flags, the configuration file keys and the reference,
// and passes a value on to the component that uses it.
import { componentPorts } from "@triarch/apimachinery";

export type SettingType =
  | "name"
  | "ip"
  | "port"
  | "count"
  | "cidrs"
  | "networks"
  | "addresses"
  | "pool"
  | "duration"
  | "time"
  | "file"
  | "directory"
  | "string"
  | "boolean"
  | "levels"
  | "names"
  | "pairs"
  | "strings"
  | "plugins"
  | "files";

export interface Setting {
  readonly type: SettingType;
  /** `cluster` settings live in the Cluster object; `server` and `host` settings apply to one machine. */
  readonly scope: "cluster" | "server" | "host";
  readonly description: string;
  readonly default?: string;
  readonly choices?: readonly string[];
  /** Cannot change after the first start. */
  readonly fixed?: true;
  /** A server or host setting that the Cluster object may also set for all machines. */
  readonly shareable?: true;
  /** A file that servers read again when it changes. */
  readonly reloaded?: true;
  /** It belongs to one machine, so a bundle neither carries nor restores it. */
  readonly ofMachine?: true;
  /** The release that added it, if `upgrade --check-rollback` must report that earlier ones ignore it. */
  readonly since?: string;
  /** Also a flag of `triarch up`. */
  readonly local?: true;
  /** The program that gets it as a flag of the same name. Without this and `configKey`, the supervisor reads it. */
  readonly component?: "kubelet" | "kube-proxy" | "node-guard";
  /** Its key in the API server's configuration file. kube-apiserver's flag has the setting's name. */
  readonly configKey?: `${"oidc" | "authentication" | "authorization" | "admission"}.${string}`;
  /**
   * Whether `snapshot restore --copy` keeps it. A copy has the original's Secrets, so nothing may lead it to the original's
   * addresses, machines, backups or volumes.
   */
  readonly inCopy: boolean;
}

const inScope =
  (scope: Setting["scope"]) =>
  <Type extends SettingType, const Rest extends Omit<Setting, "scope" | "type" | "description">>(
    type: Type,
    description: string,
    rest: Rest,
  ) =>
    Object.assign({ scope, type, description }, rest);
const host = inScope("host");
const server = inScope("server");
const cluster = inScope("cluster");
const fixed = true;
const local = true;
const shareable = true;
const reloaded = true;
const ofMachine = true;
const inCopy = true;
const reviewVersion = { default: "v1beta1", choices: ["v1", "v1beta1"], local } as const;

const definitions = {
  name: host("name", "member and node name (default: the host name)", { fixed, ofMachine, inCopy }),
  "bind-address": host("ip", "address to listen on (default: all addresses)", { ofMachine, inCopy }),
  "advertise-address": host("ip", "address that other hosts use (default: the bind address, or detected)", {
    ofMachine,
    inCopy,
  }),
  "private-address": host(
    "ip",
    "address at which the hosts of its site reach it; with it, NAT may forward the advertised address",
    { ofMachine, inCopy },
  ),
  site: host("name", "with private-address: the hosts that share that network (default: the zone)", {
    ofMachine,
    inCopy,
  }),
  "behind-router": host(
    "boolean",
    "this agent has no open port, and is reached only through WireGuard; can also be turned on later",
    { fixed, ofMachine, inCopy },
  ),
  runtime: host("string", "container runtime; cri is containerd or CRI-O, and hollow simulates containers", {
    default: "docker",
    choices: ["docker", "cri", "hollow"],
    fixed,
    inCopy,
  }),
  "container-runtime-endpoint": host("string", "socket of the CRI runtime (default: containerd's, or CRI-O's)", {
    inCopy,
  }),
  zone: host("name", "value of the node's topology.kubernetes.io/zone label", { ofMachine, inCopy }),
  "node-label": host("pairs", "label of the node, KEY=VALUE", { inCopy }),
  "node-taint": host("strings", "taint that the node registers with, KEY=VALUE:EFFECT", { inCopy }),
  // With these two, the cloud would take a copy's node for the original's machine.
  "cloud-provider": host("string", "a cloud controller manager initializes new nodes and sets their addresses", {
    choices: ["external"],
    shareable,
    component: "kubelet",
    inCopy: false,
  }),
  "provider-id": host("string", "the node's spec.providerID (default: set by the cloud controller manager)", {
    component: "kubelet",
    ofMachine,
    inCopy: false,
  }),
  "kubelet-port": host("port", "port of the kubelet", { default: String(componentPorts.kubelet), inCopy }),
  // In a copy, it could name the folders of the original's volumes.
  "kubelet-arg": host("strings", "extra kubelet flag, NAME=VALUE", { local, shareable, inCopy: false }),
  // Without it, a copy would open more than the original does.
  "nodeport-addresses": host(
    "addresses",
    "open node ports and hostPorts only on addresses in these CIDRs; primary: on the node's (default: on all)",
    { shareable, component: "kube-proxy", inCopy },
  ),
  // A copy must not serve the original's networks.
  "pod-client-cidrs": host("networks", "outside networks that may connect to pods, cluster IPs and cluster DNS", {
    shareable,
    component: "kube-proxy",
    inCopy: false,
  }),
  "resolv-conf": host("file", "upstream DNS configuration (default: the host's)", {
    local,
    component: "kubelet",
    ofMachine,
    inCopy,
  }),
  "image-credential-provider-config": host("file", "CredentialProviderConfig of the kubelet, or a folder of them", {
    local,
    component: "kubelet",
    ofMachine,
    inCopy,
  }),
  "image-credential-provider-bin-dir": host("directory", "folder with the plugins that it names", {
    local,
    component: "kubelet",
    ofMachine,
    inCopy,
  }),
  "default-local-storage-path": host(
    "directory",
    "existing folder for new local-path volumes (default: in the data directory)",
    { local, component: "kubelet", ofMachine, inCopy: false },
  ),
  "deleted-volume-retention": host("duration", "how long a deleted local-path volume's data is kept; 0: not at all", {
    default: "24h",
    local,
    shareable,
    component: "kubelet",
    inCopy,
  }),
  "watchdog-device": host(
    "string",
    "with node-failover: resets this machine if it cannot stop its pods; softdog, or a device such as /dev/watchdog",
    { component: "node-guard", ofMachine, inCopy },
  ),
  "allow-faults": host("boolean", "let administrators run drills that disrupt this host", { ofMachine, inCopy }),
  "log-level": host("levels", "log level, optionally per component: info,raft=debug", {
    default: "info",
    shareable,
    inCopy,
  }),
  "log-max-size": host("count", "size in MiB at which a log file is rotated", {
    default: "64",
    local,
    shareable,
    inCopy,
  }),

  // A copy would start the original's pods, with its credentials for other systems.
  worker: server("boolean", "also run pods on this server", { inCopy: false }),
  // A copy begins as the only voter.
  standby: server("boolean", "join without a vote, and replace a voter that is dead", { inCopy: false }),
  // A copy must not have the original's names.
  "tls-san": server("names", "extra DNS name or IP address in the API server's certificate", {
    local,
    shareable,
    inCopy: false,
  }),
  "etcd-port": server("port", "etcd client port", { default: "2379", fixed, inCopy }),
  "peer-port": server("port", "Raft peer port", { default: "2380", fixed, inCopy }),
  "quota-backend-bytes": server("count", "database quota in bytes (default: 2 GiB)", { local, shareable, inCopy }),
  "snapshot-interval": server("duration", "interval of scheduled snapshots; 0 disables them", {
    default: "6h",
    inCopy,
  }),
  "snapshot-retention": server("count", "number of scheduled snapshots to keep", { default: "24", inCopy }),
  // In a copy, these two would bring back pools and schedules, and act on the original's machines.
  "manifests-dir": server("directory", "manifests that are applied as cluster-admin and kept applied", {
    local,
    ofMachine,
    inCopy: false,
  }),
  "providers-dir": server("directory", "folder with a subfolder of programs for each exec provider of NodePools", {
    ofMachine,
    inCopy: false,
  }),
  "scheduler-arg": server("strings", "extra scheduler flag, NAME=VALUE", { local, shareable, inCopy }),
  // In a copy, it could name the original's address pools.
  "controller-manager-arg": server("strings", "extra controller manager flag, NAME=VALUE", {
    local,
    shareable,
    inCopy: false,
  }),

  port: cluster("port", "API port of every server; the supervisor uses the next port", {
    default: "6443",
    fixed,
    inCopy,
  }),
  // A copy must not take the original's address.
  "virtual-ip": cluster("ip", "floating address for the API and joins: an unused one in the servers' subnet", {
    inCopy: false,
  }),
  "cluster-cidr": cluster("cidrs", "pod network, IPv4[,IPv6]", { default: "10.244.0.0/16", fixed, local, inCopy }),
  "service-cidr": cluster("cidrs", "Service network, IPv4[,IPv6]", { default: "10.96.0.0/16", fixed, local, inCopy }),
  "service-node-port-range": cluster("string", "ports for NodePort Services, FIRST-LAST", {
    default: "30000-32767",
    local,
    inCopy,
  }),
  "cluster-domain": cluster("name", "DNS domain of Services", { default: "cluster.local", fixed, local, inCopy }),
  "node-cidr-mask-size": cluster("count", "prefix length of each node's IPv4 pod range (default: 24)", {
    fixed,
    local,
    inCopy,
  }),
  // A copy must not take the original's addresses.
  "load-balancer-pool": cluster(
    "pool",
    "addresses for LoadBalancer Services: nodes, virtual-ip, CIDR or FIRST-LAST, comma-separated",
    { local, inCopy: false },
  ),
  ingress: cluster("string", "Ingress controller to install, on ports 80 and 443 (default: none)", {
    choices: ["traefik", "none"],
    local,
    inCopy,
  }),
  "traefik-arg": cluster("strings", "extra flag of that Traefik, NAME=VALUE", { local, inCopy }),
  "traefik-image": cluster("string", "image of that Traefik (default: the one that this release pins)", {
    local,
    since: "0.7.0",
    inCopy,
  }),
  "pod-routing": cluster("string", "routing between nodes (default: auto)", {
    choices: ["auto", "vxlan", "direct", "wireguard", "none"],
    local,
    inCopy,
  }),
  "vxlan-port": cluster("port", "UDP port of the tunnel between nodes", { default: "8472", local, inCopy }),
  "wireguard-port": cluster("port", "UDP port of WireGuard", { default: "51820", inCopy }),
  timing: cluster("string", "fast marks a silent node after 5 s and replaces its pods 10 s later", {
    default: "default",
    choices: ["default", "fast"],
    local,
    inCopy,
  }),
  "node-failover": cluster("duration", "move the pods of a machine that has been lost this long, at least 5s; 0: off", {
    default: "0",
    local,
    inCopy,
  }),
  // A copy would double the space that it takes.
  "volume-standby": cluster(
    "duration",
    "keep a copy of each local-path volume on another node, at most this far behind; 0: off. A new cluster has 60s",
    { default: "0", local, since: "0.7.0", inCopy: false },
  ),
  // A copy's problems are not the original's, and its heartbeat would hide the original's silence.
  notify: cluster("file", "where problems are sent: a file of URLs, one on each line; `config set` also takes URLs", {
    local,
    since: "0.7.0",
    inCopy: false,
  }),
  "heartbeat-url": cluster("file", "requested each minute while the cluster is healthy; given like notify", {
    local,
    since: "0.7.0",
    inCopy: false,
  }),
  "server-replace-after": cluster("duration", "how long a voter is down before a standby replaces it; 0: never", {
    default: "5m",
    inCopy,
  }),
  "certificate-lifetime": cluster("duration", "lifetime of component certificates", { default: "365d", local, inCopy }),
  "component-certificates-since": cluster("time", "reject older certificates of nodes and components; a move sets it", {
    since: "0.7.0",
    inCopy: false,
  }),
  "private-registry": cluster("file", "registries.yaml, as in k3s: mirrors, CAs and credentials for images", {
    local,
    component: "kubelet",
    inCopy,
  }),
  "encryption-provider-config": cluster("file", "EncryptionConfiguration for data at rest", { local, inCopy }),
  "audit-policy-file": cluster("file", "audit policy; events go to logs/NAME-audit.log", { local, inCopy }),
  "service-account-issuer": cluster("string", "issuer of service account tokens", { local, inCopy }),
  "service-account-key-file": cluster("files", "extra key that verifies service account tokens", { local, inCopy }),
  "oidc-issuer-url": cluster("string", "OpenID Connect issuer", { local, configKey: "oidc.issuerUrl", inCopy }),
  "oidc-client-id": cluster("string", "audience that ID tokens must have", {
    local,
    configKey: "oidc.clientId",
    inCopy,
  }),
  "oidc-ca-file": cluster("file", "CA of the issuer's certificate", { local, configKey: "oidc.caFile", inCopy }),
  "oidc-username-claim": cluster("string", "claim with the user name (default: sub)", {
    local,
    configKey: "oidc.usernameClaim",
    inCopy,
  }),
  "oidc-username-prefix": cluster("string", "prefix added to user names", {
    local,
    configKey: "oidc.usernamePrefix",
    inCopy,
  }),
  "oidc-groups-claim": cluster("string", "claim with the groups", { local, configKey: "oidc.groupsClaim", inCopy }),
  "oidc-groups-prefix": cluster("string", "prefix added to group names", {
    local,
    configKey: "oidc.groupsPrefix",
    inCopy,
  }),
  "oidc-required-claim": cluster("pairs", "claim that ID tokens must have, KEY=VALUE", {
    local,
    configKey: "oidc.requiredClaims",
    inCopy,
  }),
  "oidc-signing-algs": cluster("strings", "accepted signing algorithm (default: RS256)", {
    local,
    configKey: "oidc.signingAlgorithms",
    inCopy,
  }),
  "anonymous-auth": cluster("string", "false rejects every API request without credentials, also health checks", {
    default: "true",
    choices: ["true", "false"],
    local,
    since: "0.7.0",
    inCopy,
  }),
  "authentication-config": cluster("file", "AuthenticationConfiguration: JWT issuers and anonymous access", {
    local,
    reloaded,
    configKey: "authentication.configFile",
    inCopy,
  }),
  "authentication-token-webhook-config-file": cluster("file", "kubeconfig of a TokenReview webhook", {
    local,
    reloaded,
    configKey: "authentication.webhookConfigFile",
    inCopy,
  }),
  "authentication-token-webhook-version": cluster("string", "API version of its reviews", {
    ...reviewVersion,
    configKey: "authentication.webhookVersion",
    inCopy,
  }),
  "authentication-token-webhook-cache-ttl": cluster("duration", "how long its results are cached", {
    default: "2m",
    local,
    configKey: "authentication.webhookCacheTtl",
    inCopy,
  }),
  "authorization-config": cluster("file", "AuthorizationConfiguration: RBAC and webhooks, in order", {
    local,
    reloaded,
    configKey: "authorization.configFile",
    inCopy,
  }),
  "authorization-webhook-config-file": cluster("file", "kubeconfig of a SubjectAccessReview webhook after RBAC", {
    local,
    reloaded,
    configKey: "authorization.webhookConfigFile",
    inCopy,
  }),
  "authorization-webhook-version": cluster("string", "API version of its reviews", {
    ...reviewVersion,
    configKey: "authorization.webhookVersion",
    inCopy,
  }),
  "authorization-webhook-cache-authorized-ttl": cluster("duration", "how long it is cached that a request is allowed", {
    default: "5m",
    local,
    configKey: "authorization.webhookAuthorizedTtl",
    inCopy,
  }),
  "authorization-webhook-cache-unauthorized-ttl": cluster("duration", "how long other results are cached", {
    default: "30s",
    local,
    configKey: "authorization.webhookUnauthorizedTtl",
    inCopy,
  }),
  "enable-admission-plugins": cluster("plugins", "admission plugins to run beside the default ones", {
    local,
    configKey: "admission.enable",
    inCopy,
  }),
  "disable-admission-plugins": cluster("plugins", "default admission plugins not to run", {
    local,
    configKey: "admission.disable",
    inCopy,
  }),
  "admission-control-config-file": cluster("file", "AdmissionConfiguration, such as Pod Security defaults", {
    local,
    configKey: "admission.configFile",
    inCopy,
  }),
} as const;

/** The table with its literal types, from which `TypedSettings` is derived. */
export type SettingDefinitions = typeof definitions;
export type SettingName = keyof SettingDefinitions;

export const settingTable: Readonly<Record<SettingName, Setting>> = definitions;

/** The validated values that were given explicitly, as stored. Files are absolute paths. See `typedSettings`. */
export type Settings = { readonly [Name in SettingName]?: string | readonly string[] };

export const settingNames = Object.keys(settingTable) as readonly SettingName[];

/** The settings that a command accepts. */
export function settingsOf(command: "server" | "agent" | "up"): readonly SettingName[] {
  if (command === "server") return settingNames;
  return settingNames.filter((name) =>
    command === "up" ? settingTable[name].local : settingTable[name].scope === "host",
  );
}

/** Whether the flag may be repeated. */
export function isListSetting(name: SettingName): boolean {
  return ["names", "pairs", "strings", "plugins", "files"].includes(settingTable[name].type);
}

/** The spelling of the given value or the default, else the empty string: for passing it on unchanged. */
export function setting(settings: Settings, name: SettingName): string {
  return String(settings[name] ?? settingTable[name].default ?? "");
}

/** The spellings of the given values, without the default. */
export function settingList(settings: Settings, name: SettingName): readonly string[] {
  return [settings[name] ?? []].flat();
}

/** Whether the value names files. */
export function isFileSetting(name: SettingName): boolean {
  return settingTable[name].type === "file" || settingTable[name].type === "files";
}

// The configuration file of a master, as `triarch server --config` reads it. Undefined keys are not written.
import { join } from "node:path";
import { assertDefined } from "@triarch/base";
import { setting, typedSettings, type Settings } from "@triarch/host-plan";
import { secretsKeysName } from "../credentials/keyring-files.ts";
import { tunnelPortOf } from "../settings/sites.ts";
import type { MasterPlan, Topology } from "../topology/topology.ts";
import { controlPlanePorts } from "./control-plane-ports.ts";

/** The configuration of a master that has its store identity. */
export function masterConfig(topology: Topology, master: MasterPlan): Readonly<Record<string, unknown>> {
  const { paths, settings } = topology;
  const store = assertDefined(master.store, "a master starts only after it has been added");
  const pki = (file: string): string => join(paths.pki, file);
  const pair = (name: string) => ({ certFile: pki(`${name}.crt`), keyFile: pki(`${name}.key`) });
  const { "encryption-provider-config": configFile, "audit-policy-file": policyFile } = settings;
  return {
    name: master.name,
    dataDir: master.dataDir,
    clusterToken: store.clusterToken,
    initialCluster: Object.fromEntries(store.members.map(({ name, ...member }) => [name, member])),
    clusterId: store.clusterId,
    join: store.joined && "existing",
    api: {
      listen: master.listen.api,
      advertise: master.advertise,
      ...pair(`${master.name}-apiserver`),
      clientCaFile: pki("ca.crt"),
    },
    serviceAccounts: {
      keyFile: pki("sa.key"),
      issuer: settings["service-account-issuer"],
      verificationKeyFiles: [pki("sa.pub"), ...typedSettings(settings).serviceAccountKeyFile],
    },
    kubeletClient: { ...pair("kubelet-client"), caFile: pki("ca.crt") },
    frontProxy: { ...pair("front-proxy-client"), caFile: pki("front-proxy-ca.crt") },
    etcd: { listen: master.listen.etcd, ...pair(`${master.name}-etcd`), clientCaFile: pki("etcd-ca.crt") },
    peer: {
      listen: master.listen.peer,
      ...pair(`${master.name}-peer`),
      caFile: pki("peer-ca.crt"),
      urlsFile: master.peerUrlsFile,
    },
    serviceCidr: setting(settings, "service-cidr"),
    nodePorts: settings["service-node-port-range"] && nodePortsSection(settings),
    defaultTolerationSeconds: typedSettings(settings).timing === "fast" ? 10 : undefined,
    encryption: { configFile, keysFile: pki(secretsKeysName) },
    audit: policyFile && { policyFile, logFile: paths.log(`${master.name}-audit`) },
    oidc: settings["oidc-issuer-url"] && oidcSection(settings),
    ...accessSections(settings),
    manifestsDir: settings["manifests-dir"],
    ingress: ingressSection(topology),
    store: storeSection(topology),
  };
}

function ingressSection({ settings, isScratch }: Topology): object | undefined {
  if (isScratch === true) return { controller: "unmanaged" };
  if (settings.ingress !== "traefik") return undefined;
  return { controller: "traefik", args: settings["traefik-arg"], image: settings["traefik-image"] };
}

function nodePortsSection(settings: Settings): object {
  const { serviceNodePortRange: range } = typedSettings(settings);
  // The second is the port of cluster DNS on a host that has a name server of its own.
  const dnsPorts = [53, 10_053];
  return { range, reserved: [...controlPlanePorts(settings), tunnelPortOf(settings), ...dnsPorts] };
}

/** A section without values is left out, so that the file stays readable for the previous release. */
function accessSections(settings: Settings): object {
  const section = (keys: object) => (Object.values(keys).some((value) => value !== undefined) ? keys : undefined);
  return {
    authentication: section({
      anonymous: typedSettings(settings).anonymousAuth === "false" ? false : undefined,
      componentsSinceMs: Date.parse(setting(settings, "component-certificates-since")) || undefined,
      configFile: settings["authentication-config"],
      webhookConfigFile: settings["authentication-token-webhook-config-file"],
      webhookVersion: settings["authentication-token-webhook-version"],
      webhookCacheTtl: settings["authentication-token-webhook-cache-ttl"],
    }),
    authorization: section({
      configFile: settings["authorization-config"],
      webhookConfigFile: settings["authorization-webhook-config-file"],
      webhookVersion: settings["authorization-webhook-version"],
      webhookAuthorizedTtl: settings["authorization-webhook-cache-authorized-ttl"],
      webhookUnauthorizedTtl: settings["authorization-webhook-cache-unauthorized-ttl"],
    }),
    admission: section({
      enable: settings["enable-admission-plugins"],
      disable: settings["disable-admission-plugins"],
      configFile: settings["admission-control-config-file"],
    }),
  };
}

function oidcSection(settings: Settings): object {
  return {
    issuerUrl: settings["oidc-issuer-url"],
    clientId: settings["oidc-client-id"],
    caFile: settings["oidc-ca-file"],
    usernameClaim: settings["oidc-username-claim"],
    usernamePrefix: settings["oidc-username-prefix"],
    groupsClaim: settings["oidc-groups-claim"],
    groupsPrefix: settings["oidc-groups-prefix"],
    requiredClaims: Object.fromEntries(typedSettings(settings).oidcRequiredClaim),
    signingAlgorithms: settings["oidc-signing-algs"],
  };
}

/** The servers of a local cluster share one disk. */
const ballastBytesOf = { server: 256 * 2 ** 20, local: 64 * 2 ** 20 };

function storeSection({ paths, settings, clusterId, isLocal, runtime, workers }: Topology): object {
  const every = setting(settings, "snapshot-interval");
  const { snapshotIntervalMs, snapshotRetention: keep, quotaBackendBytes: quotaBytes } = typedSettings(settings);
  const snapshots = snapshotIntervalMs > 0 ? { every, keep, directory: paths.snapshots, compress: true } : undefined;
  const kind = isLocal ? "local" : "server";
  const installation = { clusterId, kind, directory: paths.snapshots, bundleFile: paths.bundleDescription };
  const hasPods = runtime !== "hollow" && (isLocal || workers.length > 0);
  return { snapshots, quotaBytes, ballastBytes: hasPods ? ballastBytesOf[kind] : undefined, installation };
}

// The configuration file of a server, as `triarch server --config` reads it. Undefined keys are not written.
import { join } from "node:path";
import { sectionKeys, splitPair, type ConfigSection } from "@triarch/apimachinery";
import { assertDefined } from "@triarch/base";
import { setting, settingList, settingTable, typedSettings, type Settings } from "@triarch/plans";
import { secretsKeysName } from "../credentials/keyring-files.ts";
import { tunnelPortOf } from "../settings/sites.ts";
import type { ServerPlan, Topology } from "../topology/topology.ts";
import { controlPlanePorts } from "./control-plane-ports.ts";

/** The configuration of a server that has its store identity. */
export function serverConfig(topology: Topology, server: ServerPlan): Readonly<Record<string, unknown>> {
  const { paths, settings } = topology;
  const store = assertDefined(server.store, "a server starts only after it has been added");
  const pki = (file: string): string => join(paths.pki, file);
  const pair = (name: string) => ({ certFile: pki(`${name}.crt`), keyFile: pki(`${name}.key`) });
  const { "encryption-provider-config": configFile, "audit-policy-file": policyFile } = settings;
  return {
    name: server.name,
    dataDir: server.dataDir,
    clusterToken: store.clusterToken,
    initialCluster: Object.fromEntries(store.members.map(({ name, ...member }) => [name, member])),
    clusterId: store.clusterId,
    join: store.joined && "existing",
    api: {
      listen: server.listen.api,
      advertise: server.advertise,
      ...pair(`${server.name}-apiserver`),
      clientCaFile: pki("ca.crt"),
    },
    serviceAccounts: {
      keyFile: pki("sa.key"),
      issuer: settings["service-account-issuer"],
      verificationKeyFiles: [pki("sa.pub"), ...typedSettings(settings).serviceAccountKeyFile],
    },
    kubeletClient: { ...pair("kubelet-client"), caFile: pki("ca.crt") },
    frontProxy: { ...pair("front-proxy-client"), caFile: pki("front-proxy-ca.crt") },
    etcd: { listen: server.listen.etcd, ...pair(`${server.name}-etcd`), clientCaFile: pki("etcd-ca.crt") },
    peer: {
      listen: server.listen.peer,
      ...pair(`${server.name}-peer`),
      caFile: pki("peer-ca.crt"),
      urlsFile: server.peerUrlsFile,
    },
    serviceCidr: setting(settings, "service-cidr"),
    nodePorts: settings["service-node-port-range"] && nodePortsSection(settings),
    defaultTolerationSeconds: typedSettings(settings).timing === "fast" ? 10 : undefined,
    encryption: { configFile, keysFile: pki(secretsKeysName) },
    audit: policyFile && { policyFile, logFile: paths.log(`${server.name}-audit`) },
    oidc: settings["oidc-issuer-url"] && section("oidc", settings),
    authentication: section("authentication", settings, {
      anonymous: typedSettings(settings).anonymousAuth === "false" ? false : undefined,
      componentsSinceMs: Date.parse(setting(settings, "component-certificates-since")) || undefined,
    }),
    authorization: section("authorization", settings),
    admission: section("admission", settings),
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
function section(title: ConfigSection, settings: Settings, derived: object = {}): object | undefined {
  const given = sectionKeys(title).map(([key, name]) => {
    const isMap = settingTable[name].type === "pairs" && name in settings;
    return [key, isMap ? Object.fromEntries(settingList(settings, name).map(splitPair)) : settings[name]] as const;
  });
  const keys = { ...derived, ...Object.fromEntries(given) };
  return Object.values(keys).some((value) => value !== undefined) ? keys : undefined;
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

// The data directory of a server or an agent. It uses the folders of `clusterPaths` (pki, config, logs, run, snapshots).
// Only host.json, the CA and signing keys, pki/host.secret, store/ and kubelet/ are state: leaf certificates, kubeconfigs
// and the server's configuration are derived from them at every start.
import { join } from "node:path";
import type { HostPlace } from "@triarch/apimachinery";
import { ensurePrivateDirectory, writePrivateFile } from "@triarch/pki";
import {
  hostPort,
  setting,
  type HostAddress,
  type HostRole,
  type Incarnation,
  type ServerEndpoint,
  type Settings,
} from "@triarch/plans";
import { messageOf, OperationError } from "@triarch/reporting";
import type { WithPlatform } from "@triarch/platform";
import { clusterPaths } from "./cluster-spec.ts";
import { noMemberState, type MemberState, type SettingsState } from "./stored-state.ts";
import { otherOwnerError } from "./other-owner.ts";

/** The identity with which a member first starts. Ids are hexadecimal; absent ones derive from peer URLs and token. */
export interface StoreIdentity {
  readonly clusterToken: string;
  readonly clusterId?: string;
  readonly members: readonly {
    readonly name: string;
    readonly peerUrl: string;
    readonly clientUrl?: string;
    readonly id?: string;
  }[];
  /** The member was added to a running cluster. */
  readonly joined?: true;
}

/**
 * Limits that a host gets when it is set up, and never from an upgrade, where they could reject what has worked. They are
 * not settings, because an earlier release must still start with this file.
 */
export interface HostDefaults {
  readonly podPidsMax?: number;
}

const podPidsMax = 4_096;

export const newHostDefaults: HostDefaults = { podPidsMax };

/** The cluster that a backup is of. */
export interface OriginalCluster {
  /** Of its servers and its virtual IP. */
  readonly apiUrls: readonly string[];
  /** A plain snapshot does not name it. */
  readonly clusterId?: string | undefined;
  /** The CAs that it is known to have had. */
  readonly caPem: string;
  /** The URL at which a start of the restored server has found it with a quorum. */
  readonly respondedAt?: string | undefined;
}

/** The content of host.json. */
export interface HostSpec extends MemberState, SettingsState {
  readonly formatVersion: 1;
  readonly role: HostRole;
  readonly name: string;
  /** The advertised IP address. */
  readonly address: string;
  /** Six hex digits that label the cluster's containers. A restore keeps it. */
  readonly clusterId: string;
  readonly settings: Settings;
  /** Absent on a host that 0.5.0 or earlier set up. */
  readonly defaults?: HostDefaults | undefined;
  /** The servers as last seen. The supervisor keeps the list current. */
  readonly servers: readonly ServerEndpoint[];
  /** A server without it adds itself as a learner through `servers` at its next start. */
  readonly store?: StoreIdentity | undefined;
  /** The first join has not finished; the next start resumes it. */
  readonly joining?: true | undefined;
  /** `--rejoin` was passed, and the server has not read the members since. */
  readonly mayRejoin?: true | undefined;
  /** What `service install` passes on to the unit, whose command has no `--join`. It is kept until the host is ready. */
  readonly nextStart?: { readonly joinUrl: string | undefined; readonly mustConfirm: boolean } | undefined;
  /** A virtual IP that has not responded to this server, which gives clients its own address meanwhile. */
  readonly silentVirtualIp?: string | undefined;
  /** Absent until the address has been seen on an interface, or has changed. */
  readonly addressHistory?: Omit<HostAddress, "current"> | undefined;
  /** The other servers that have a private address, as last heard. Absent in a cluster that has never had one. */
  readonly serverPlaces?: readonly HostPlace[] | undefined;
  /** Absent for the first one. */
  readonly incarnation?: Incarnation | undefined;
  readonly formerServers?: readonly ServerEndpoint[] | undefined;
  /** From a restore until the restored member has started, which it does not while this cluster runs. */
  readonly original?: OriginalCluster | undefined;
}

/** kube-proxy keeps the host's WireGuard key there. */
export const wireGuardFolder = "wireguard";

/** The files and folders of a server or an agent. */
export function hostPaths(dataDir: string) {
  const paths = clusterPaths(dataDir);
  return {
    ...paths,
    spec: join(paths.root, "host.json"),
    /** The member's data directory: it contains member/wal and member/db. */
    store: join(paths.root, "store"),
    kubelet: join(paths.root, "kubelet"),
    wireGuard: join(paths.root, wireGuardFolder),
    peerUrls: join(paths.config, "peer-urls.json"),
    /** Authenticates this host to the servers, also when its certificates have expired. */
    secret: join(paths.pki, "host.secret"),
  };
}
export type HostPaths = ReturnType<typeof hostPaths>;

/** @throws OperationError when host.json is unreadable or has an unknown version */
export async function readHostSpec(paths: HostPaths, { platform }: WithPlatform): Promise<HostSpec> {
  try {
    const spec = JSON.parse(await platform.files.readFile(paths.spec, "utf8")) as HostSpec;
    if (spec.formatVersion !== 1) throw new Error(`unknown format version ${String(spec.formatVersion)}`);
    const complete = [spec.name, spec.address, spec.clusterId].every((field) => typeof field === "string");
    if (!complete || !["server", "agent"].includes(spec.role) || !Array.isArray(spec.servers) || !spec.settings) {
      throw new Error("a required field is missing");
    }
    return spec;
  } catch (error) {
    throw (
      otherOwnerError(paths.spec, error) ??
      new OperationError("unknownFormat", `cannot use ${paths.spec}: ${messageOf(error)}`, {
        remedy: "it may be damaged or belong to a newer version of triarch; nothing was changed",
        cause: error,
      })
    );
  }
}

/** Replaces host.json atomically and durably. */
export async function writeHostSpec(paths: HostPaths, spec: HostSpec, { platform }: WithPlatform): Promise<void> {
  await ensurePrivateDirectory(paths.root, { platform });
  await writePrivateFile(paths.spec, `${JSON.stringify(spec, undefined, 2)}\n`, { platform });
}

/** The URLs of the server that `spec` describes. */
export function ownEndpoint({
  name,
  address,
  settings,
}: Pick<HostSpec, "name" | "address" | "settings">): ServerEndpoint {
  const url = (port: "port" | "etcd-port" | "peer-port"): string =>
    `https://${hostPort(address, setting(settings, port))}`;
  return { name, apiUrl: url("port"), etcdUrl: url("etcd-port"), peerUrl: url("peer-port") };
}

/** Makes a server the only member of a new store, which `--cluster-init` creates or a restore has written. */
export function asFirstServer(
  spec: Omit<HostSpec, "servers">,
  clusterToken: string,
  origin: "new" | "restored",
): HostSpec {
  const own = ownEndpoint(spec);
  const members = [{ name: own.name, peerUrl: own.peerUrl, clientUrl: own.etcdUrl }];
  const member = { ...noMemberState, storeState: origin === "new" ? origin : undefined };
  return {
    ...spec,
    ...member,
    servers: [own],
    store: { clusterToken, members },
    joining: undefined,
    original: undefined,
  };
}

// A restore beside the running original would give two clusters with one virtual IP, one set of backups and the same pods.
import { X509Certificate } from "node:crypto";
import { join } from "node:path";
import { objectAt, listAt, isObject, textAt, canonicalAddress } from "@triarch/apimachinery";
import { utf8Text } from "@triarch/base";
import type { Attachments } from "@triarch/backups";
import { findLivingServer } from "@triarch/cluster-api";
import type { DirectoryOf, OriginalCluster } from "@triarch/host-files";
import { hostPort, setting, type Settings } from "@triarch/plans";
import { readOptionalFile, splitCertificates } from "@triarch/pki";
import type { Abortable, Platform, WithPlatform } from "@triarch/platform";
import { OperationError } from "@triarch/reporting";
import { accessIn, accessPrefixes, serverAddresses } from "../present/keep-access.ts";
import type { EditableRows, RowEditor } from "../rows/row-edits.ts";
import { readManifest } from "../source/bundle.ts";

const keys = {
  hosts: "/registry/triarch.dev/hosts/",
  clusters: "/registry/triarch.dev/clusters/",
  apiEndpoints: "/registry/services/endpoints/default/kubernetes",
  rootCa: "/registry/configmaps/kube-system/kube-root-ca.crt",
};
/** Further addresses are not probed. The first are those of the newest sources. */
const addressesMax = 32;

/** Reads where the snapshot's servers were, and changes nothing. */
export class SnapshotServers implements RowEditor {
  readonly prefixes = [...Object.values(keys), ...accessPrefixes];
  addresses: readonly string[] = [];
  apiPort: number | undefined;
  caPem = "";

  edit(rows: EditableRows): string[] {
    const objects = (prefix: string) => [...rows.objects(prefix)].map(([, object]) => object);
    const statuses = objects(keys.hosts).map((host) => objectAt(host, "status"));
    const settings = objects(keys.clusters).map((cluster) => objectAt(objectAt(cluster, "spec") ?? {}, "settings"));
    // The servers of a local cluster report no installed version, and are reached only on their own machine.
    const servers = statuses.filter(
      (status) => textAt(status, "role") === "server" && textAt(status, "installedVersion") !== "",
    );
    this.addresses = [
      ...settings.map((values) => textAt(values, "virtual-ip")),
      ...servers.map((status) => textAt(status, "address")),
      ...serverAddresses(accessIn(rows)),
    ];
    const [subset = {}] = listAt(rows.object(keys.apiEndpoints) ?? {}, "subsets").filter(isObject);
    const port = listAt(subset, "ports").find(isObject)?.["port"];
    this.apiPort = typeof port === "number" ? port : undefined;
    this.caPem = textAt(objectAt(rows.object(keys.rootCa) ?? {}, "data"), "ca.crt");
    return [];
  }
}

export interface OriginalFacts {
  readonly directory: DirectoryOf<"local" | "server" | "empty">;
  readonly attachments: Attachments;
  readonly inSnapshot: SnapshotServers;
  /** The addresses of the servers in the newest state that is known. */
  readonly presentServers: readonly string[];
}

/** @returns undefined if no server is known, as for a local cluster's bundle or a snapshot of another distribution */
export async function originalCluster(
  platform: Platform,
  { directory, attachments, inSnapshot, presentServers }: OriginalFacts,
): Promise<OriginalCluster | undefined> {
  const manifest = readManifest(attachments);
  if (manifest?.local !== undefined) return undefined;
  const isInPlace = directory.kind === "server" && (manifest ?? directory.spec).clusterId === directory.spec.clusterId;
  const own = isInPlace ? directory.spec : undefined;
  const settings: Settings[] = [own?.settings, manifest?.settings].filter((values) => values !== undefined);
  const port = settings[0] === undefined ? (inSnapshot.apiPort ?? setting({}, "port")) : setting(settings[0], "port");
  const addresses = [
    ...settings.map((values) => setting(values, "virtual-ip")),
    ...presentServers,
    ...inSnapshot.addresses,
  ].flatMap((address) => canonicalAddress(address) ?? []);
  const apiUrls = new Set([
    ...[...(own?.servers ?? []), ...(own?.formerServers ?? [])].map(({ apiUrl }) => apiUrl),
    ...addresses.map((address) => `https://${hostPort(address, port)}`),
  ]);
  if (apiUrls.size === 0) return undefined;
  const ownCa =
    own && (await readOptionalFile(join(directory.paths.pki, "ca.crt"), { platform }).catch(() => undefined));
  const pems = [ownCa ?? "", utf8Text(attachments.get("pki/ca.crt") ?? new Uint8Array()), inSnapshot.caPem];
  const caPem = [...new Set(pems.flatMap(splitCertificates))].filter(isCertificate).join("");
  return { apiUrls: [...apiUrls].slice(0, addressesMax), clusterId: manifest?.clusterId, caPem };
}

/** The directory's own file may be what the restore has to replace. */
function isCertificate(pem: string): boolean {
  try {
    return new X509Certificate(pem).ca;
  } catch {
    return false;
  }
}

/** @throws OperationError "quorumIntact" */
export async function requireOriginalStopped(
  original: OriginalCluster,
  context: WithPlatform & Abortable,
): Promise<void> {
  const apiUrl = await findLivingServer(original, context);
  if (apiUrl === undefined) return;
  throw new OperationError(
    "quorumIntact",
    `the backup's cluster responds at ${apiUrl} and still has a quorum, so a restore would create a second cluster`,
    { remedy: "pass --copy for a test copy beside it, or stop every server of it first; nothing was changed" },
  );
}

// Issues and renews the certificates of a machine that has the CA keys, and writes the files that embed them.
import { renderKubeconfig } from "@triarch/client";
import {
  dayMs,
  ensureCa,
  ensureCertificate,
  chainOf,
  isMatchingPair,
  keyPairPaths,
  readKeyPair,
  readOptionalFile,
  writePrivateFile,
  type KeyPair,
} from "@triarch/pki";
import { typedSettings, type Keyring, type Settings } from "@triarch/plans";
import { OperationError } from "@triarch/reporting";
import type { WithPlatform } from "@triarch/platform";
import type { ClusterPaths } from "../specs/cluster-spec.ts";
import type { Topology } from "../topology/topology.ts";
import { caNames } from "../specs/bundle.ts";
import { identitiesOf, kubeconfigOf, workerIdentities, type Identity } from "./identities.ts";
import { installKeyring, readKeyring } from "./keyring-files.ts";

const caDays = 3_650;

/** Issues the certificates that are missing or due (with `force`, every leaf), then updates the kubeconfigs. */
export async function ensureCredentials(
  topology: Topology,
  nowMs: number,
  { platform, force = false }: WithPlatform & { readonly force?: boolean | undefined },
): Promise<void> {
  const { paths, settings } = topology;
  const validity = { nowMs, validityDays: certificateLifetimeMs(settings) / dayMs };
  const keyring = await readKeyring(paths.pki, { platform });
  await installKeyring(platform, paths.pki, keyring);
  await Promise.all(
    caNames.map(async (name) => {
      const ca = await ensureCa(
        paths.pki,
        name,
        { commonName: `triarch-${name}`, nowMs, validityDays: caDays },
        { platform },
      );
      const leaves = identitiesOf(topology).filter((identity) => identity.ca === name);
      await Promise.all(
        leaves.map((leaf) =>
          ensureCertificate(
            paths.pki,
            leaf.name,
            ca,
            { ...leaf, ...validity },
            { force, chainPem: chainFor(leaf, keyring, ca), platform },
          ),
        ),
      );
    }),
  );
  await writeKubeconfigs(topology, { platform });
  await writeIfChanged(paths.etcdEnv, etcdEnvironment(topology), { platform });
}

/** What follows a certificate in its file. Only the clients of the API and the kubelets may know just an earlier CA. */
export function chainFor({ ca: name, usages }: Identity, { authorities }: Keyring, ca: KeyPair): string {
  return name === "ca" && usages.includes("server")
    ? chainOf(authorities.ca?.successions ?? [], ca.certificatePem)
    : "";
}

/** Updates each kubeconfig with the current certificate and servers. Running components reload the files. */
export async function writeKubeconfigs(topology: Topology, { platform }: WithPlatform): Promise<void> {
  const { paths, urls } = topology;
  const caPem = await platform.files.readFile(keyPairPaths(paths.pki, "ca").certificateFile, "utf8");
  await Promise.all(
    identitiesOf(topology).map(async ({ name, commonName, kubeconfig }) => {
      if (kubeconfig === undefined) return;
      const servers = urls[kubeconfig];
      const server = name === "admin" ? urls.kubectl : (servers[0] ?? "");
      const pair = await requireKeyPair(paths, name, { platform });
      await writeIfChanged(
        kubeconfigOf(paths, name),
        kubeconfigText({ user: commonName, server, servers, caPem }, pair),
        { platform },
      );
    }),
  );
}

/** Deletes the keys, certificates and kubeconfigs of a worker that has left a local cluster. */
export async function removeCredentialsOf(
  paths: ClusterPaths,
  worker: { name: string; ip: string },
  { platform }: WithPlatform,
): Promise<void> {
  for (const { name } of workerIdentities(worker)) {
    const { certificateFile, keyFile } = keyPairPaths(paths.pki, name);
    for (const file of [kubeconfigOf(paths, name), keyFile, certificateFile])
      await platform.files.rm(file, { force: true });
  }
}

/** A self-contained kubeconfig for a client certificate. */
export function kubeconfigText(
  { user, server, servers, caPem }: { user: string; server: string; servers: readonly string[]; caPem: string },
  pair: KeyPair,
): string {
  return renderKubeconfig({ cluster: "triarch", user }, server, {
    servers,
    caPem,
    clientCertificatePem: pair.certificatePem,
    clientKeyPem: pair.keyPem,
    insecureSkipTlsVerify: false,
  });
}

/** @throws OperationError when the pki folder lacks the key pair */
export async function requireKeyPair(paths: ClusterPaths, name: string, { platform }: WithPlatform): Promise<KeyPair> {
  const files = keyPairPaths(paths.pki, name);
  const pair = await readKeyPair(files, { platform });
  // The two files are read one after the other, and a rotation may replace them in between.
  if (pair !== undefined) return isMatchingPair(pair) ? pair : ((await readKeyPair(files, { platform })) ?? pair);
  throw new OperationError("missingCredentials", `${files.certificateFile} is missing`, {
    remedy: "restore it from another server or a backup",
  });
}

/** The lifetime of leaf certificates. */
export function certificateLifetimeMs(settings: Settings): number {
  return typedSettings(settings).certificateLifetimeMs || 365 * dayMs;
}

/** Writes a private file durably, unless it already has this content. */
export async function writeIfChanged(file: string, content: string, { platform }: WithPlatform): Promise<void> {
  if ((await readOptionalFile(file, { platform })) !== content) await writePrivateFile(file, content, { platform });
}

/** The variables that etcdctl reads, to be sourced by a shell. */
function etcdEnvironment({ paths, urls }: Topology): string {
  const client = keyPairPaths(paths.pki, "etcd-client");
  const variables = {
    ETCDCTL_API: "3",
    ETCDCTL_ENDPOINTS: urls.etcd.join(","),
    ETCDCTL_CACERT: keyPairPaths(paths.pki, "etcd-ca").certificateFile,
    ETCDCTL_CERT: client.certificateFile,
    ETCDCTL_KEY: client.keyFile,
  };
  return Object.entries(variables)
    .map(([name, value]) => `export ${name}='${value.replaceAll("'", "'\\''")}'\n`)
    .join("");
}

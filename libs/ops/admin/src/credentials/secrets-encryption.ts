// The state of the encryption of Secrets at rest.
import { MemberAccess, type ClusterConnection } from "@triarch/cluster-api";
import { countSecretsByKey } from "@triarch/host";
import { secretsKeysText } from "@triarch/host-files";
import { typedSettings, type RotationProgress } from "@triarch/plans";
import { readRotation } from "./rotation.ts";
import { deploymentOf } from "../deployment/deployment.ts";

export interface EncryptionStatus {
  /** `custom`: encryption-provider-config is set. */
  readonly mode: "enabled" | "disabled" | "custom";
  readonly currentKey: string | undefined;
  /** Every managed key, and any other that a Secret is stored with. Plaintext has the empty name. */
  readonly keys: readonly { readonly name: string; readonly secrets: number }[];
  /** The fingerprint of each server's keyring; undefined if it does not respond. */
  readonly servers: readonly { readonly name: string; readonly keyring: string | undefined }[];
  readonly rotation: RotationProgress | undefined;
}

export async function readEncryptionStatus(cluster: ClusterConnection): Promise<EncryptionStatus> {
  const store = new MemberAccess(
    cluster.servers.map(({ etcdUrl }) => etcdUrl),
    cluster.etcdTls,
    { platform: cluster.platform },
  );
  const [{ keys, current }, counts, reports, rotation] = await Promise.all([
    cluster.readSecretsKeys(),
    store.request(countSecretsByKey),
    deploymentOf(cluster).readReports(),
    readRotation(cluster),
  ]);
  const isCustom = typedSettings(cluster.settings).encryptionProviderConfig !== undefined;
  const names = new Set([...keys.map(({ name }) => name), ...counts.keys()]);
  return {
    mode: isCustom ? "custom" : current === undefined ? "disabled" : "enabled",
    currentKey: isCustom ? undefined : current,
    keys: [...names].map((name) => ({ name, secrets: counts.get(name) ?? 0 })),
    servers: cluster.servers.map(({ name }) => ({
      name,
      keyring: reports.find((report) => report.name === name)?.installed?.keyring,
    })),
    rotation: rotation?.keys.includes("secrets") === true ? rotation : undefined,
  };
}

/** An EncryptionConfiguration with every key that the cluster has used. */
export async function exportSecretsKeys(cluster: ClusterConnection): Promise<string> {
  return secretsKeysText(await cluster.readSecretsKeys());
}

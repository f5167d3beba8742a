// Reads a cluster of k3s or kubeadm and its configuration, and says what a move to triarch makes of them. It only reads.
import { controlPlanePorts } from "@triarch/host-files";
import { checkObjects, Inventory, isObstacle, type ObjectVerdict, type Unseen, verdictsOf } from "@triarch/migration";
import { usageError } from "@triarch/reporting";
import type { Abortable, WithPlatform } from "@triarch/platform";
import type { ObjectSourceOptions } from "@triarch/recovery";
import { acceptedConfiguration, type Configuration } from "./accepted-configuration.ts";
import { readCluster } from "./read-cluster.ts";
import { type ConfigurationFiles, readConfigurationFiles, withCluster, withoutCluster } from "./read-configuration.ts";
import { readSnapshot } from "./read-snapshot.ts";
import type { SourceCluster } from "./source-cluster.ts";

export interface MoveCheckOptions extends ObjectSourceOptions, ConfigurationFiles {}

export interface MoveCheck {
  readonly verdicts: readonly ObjectVerdict[];
  readonly unseen: readonly Unseen[];
  readonly configuration: Configuration;
}

/** @param snapshot undefined reads the cluster of `options.kubeconfig`, if there is one */
export async function checkMove(
  snapshot: string | undefined,
  options: MoveCheckOptions,
  context: WithPlatform & Abortable,
): Promise<MoveCheck> {
  const { kubeconfig, k3sConfig, k3sRegistries, kubeadmConfig } = options;
  if (snapshot !== undefined && kubeconfig !== undefined)
    throw usageError("a snapshot and --kubeconfig each name a cluster", "pass one of them");
  if ((snapshot ?? kubeconfig ?? k3sConfig ?? k3sRegistries ?? kubeadmConfig) === undefined)
    throw usageError("there is nothing to check", "pass a snapshot, --kubeconfig, --k3s-config or --kubeadm-config");
  // A mistake in a file is reported before the cluster is read.
  const files = await readConfigurationFiles(options, context);
  let cluster: SourceCluster | undefined;
  if (snapshot !== undefined) cluster = await readSnapshot(snapshot, options, context);
  else if (kubeconfig !== undefined) cluster = await readCluster(kubeconfig, context);
  if (cluster === undefined)
    return { verdicts: [], unseen: [], configuration: await acceptedConfiguration(withoutCluster(files), context) };
  const inventory = new Inventory(cluster.objects, cluster.version);
  const configuration = await acceptedConfiguration(withCluster(files, inventory), context);
  const { settings } = configuration;
  // No other command needs the DNS server's code.
  const { dnsFindings } = await import("./dns-findings.ts");
  const findings = [
    ...cluster.findings,
    ...checkObjects(inventory, { settings, controlPlanePorts: controlPlanePorts(settings) }),
    ...(await dnsFindings(inventory, settings)),
  ];
  return { verdicts: verdictsOf(findings), unseen: cluster.unseen, configuration };
}

/** Whether an object or a key of the configuration cannot stay as it is. */
export function needsChange({ verdicts, configuration }: MoveCheck): boolean {
  return verdicts.some(isObstacle) || configuration.noEquivalent.length > 0;
}

// Translates the configuration that a cluster of k3s or kubeadm records in its objects, for the check and the restore.
import { ConfigFileError, parseYaml } from "@triarch/config-file";
import {
  InvalidConfigurationError,
  type Inventory,
  type K3sFlags,
  k3sFlagsOfNodes,
  k3sOutcomes,
  kubeadmConfigMaps,
  kubeadmOutcomes,
  type Outcome,
  unenforceable,
} from "@triarch/migration";

export interface Translation {
  /** Undefined until a source says which it is. */
  readonly distribution?: "k3s" | "kubeadm";
  readonly sources: readonly string[];
  readonly outcomes: readonly Outcome[];
  /** Of k3s's files. The check translates them together with a Node's, so `outcomes` lacks them. */
  readonly k3sFlags?: K3sFlags;
}

/** @returns undefined if the cluster is of neither distribution */
export function translationOfCluster(inventory: Inventory): Translation | undefined {
  const k3s = k3sFlagsOfNodes(inventory);
  if (k3s !== undefined) {
    const source = k3s.node === undefined ? "k3s's defaults" : `the annotation k3s.io/node-args of Node ${k3s.node}`;
    return { distribution: "k3s", sources: [source], outcomes: k3sOutcomes(k3s.flags) };
  }
  const configMaps = kubeadmConfigMaps(inventory);
  if (configMaps.length === 0) return undefined;
  const outcomes = (): Outcome[] => {
    try {
      return kubeadmOutcomes(
        "kubeadm's ConfigMaps",
        configMaps.flatMap(({ file, text }) => documentsOf(text, file)),
      );
    } catch (error) {
      if (!(error instanceof ConfigFileError || error instanceof InvalidConfigurationError)) throw error;
      return [
        unenforceable(
          "kubeadm-config",
          "kubeadm-config",
          `${error.message}. Or pass the configuration with --kubeadm-config`,
        ),
      ];
    }
  };
  return { distribution: "kubeadm", sources: configMaps.map(({ file }) => file), outcomes: outcomes() };
}

/** Each document is parsed behind as many empty lines as precede it, so that an error has the file's line number. */
export function documentsOf(text: string, file: string): unknown[] {
  let linesBefore = 0;
  return text.split(/^(?=---(?:\s|$))/m).flatMap((part) => {
    const document = parseYaml("\n".repeat(linesBefore) + part, file);
    linesBefore += part.split("\n").length - 1;
    return document === undefined ? [] : [document];
  });
}

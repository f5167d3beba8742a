// The content of a `clusterTrustBundle` source: the certificates of one bundle, or of a signer's selected bundles.
import {
  type ClusterTrustBundle,
  type ClusterTrustBundleProjection,
  decodePem,
  encodePem,
  labelSelectorMatcher,
} from "@triarch/apimachinery";
import { type KubeClient, resourceRefs } from "@triarch/client";
import { ConfigError, orUndefined } from "../../containers/config-source.ts";

/** The field selector of the bundles that a source can include. */
export function bundleSelector({ name, signerName = "" }: ClusterTrustBundleProjection): string {
  return name === undefined ? `spec.signerName=${signerName}` : `metadata.name=${name}`;
}

/**
 * @returns each certificate once, as PEM; empty for an optional source without a bundle
 * @throws ConfigError if a required bundle is missing, or the API does not serve bundles
 */
export async function readTrustAnchors(
  client: Pick<KubeClient, "list">,
  source: ClusterTrustBundleProjection,
): Promise<string> {
  const { name, labelSelector, optional } = source;
  // A get could not tell a missing bundle from a missing resource, and a roll-back would empty the optional files.
  const list = await orUndefined(
    client.list<ClusterTrustBundle>(resourceRefs.clusterTrustBundles, { fieldSelector: bundleSelector(source) }),
  );
  if (list === undefined)
    throw new ConfigError("the API does not serve ClusterTrustBundles, which need Kubernetes 1.37");
  const matcher = labelSelectorMatcher(name === undefined ? labelSelector : {});
  const bundles = list.items.filter(({ metadata }) => matcher.matches(metadata?.labels));
  if (bundles.length === 0 && optional !== true) {
    throw new ConfigError(
      name === undefined
        ? "combination of signerName and labelSelector matched zero ClusterTrustBundles"
        : `while getting ClusterTrustBundle: clustertrustbundle.certificates.k8s.io "${name}" not found`,
    );
  }
  // Sorted, so that the file changes only when its set of certificates does.
  return [...new Set(bundles.flatMap(({ spec }) => certificatesIn(spec.trustBundle)))].sort().join("");
}

/** The PEM blocks, without their headers and the text between them. */
export function certificatesIn(text: string): readonly string[] {
  return decodePem(text).map(({ bytes }) => encodePem("CERTIFICATE", bytes));
}

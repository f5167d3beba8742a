// Publishes the API servers' CA as a ClusterTrustBundle, and deletes old PodCertificateRequests. The API serves neither
// resource during an upgrade from Kubernetes 1.36, or after its roll-back.
import { hash, X509Certificate } from "node:crypto";
import { type ClusterTrustBundle, decodePem, encodePem, parseTime } from "@triarch/apimachinery";
import { objectKey, resourceRefs } from "@triarch/client";
import { type Controller, type ControllerContext, queueController } from "../controller.ts";
import { hasCode } from "../toolkit/errors.ts";

const signerName = "kubernetes.io/kube-apiserver-serving";
/** No event says that a resource without objects is served again. */
const unservedRetryMs = 15_000;
/** A kubelet whose request is deleted unanswered sends a new one. */
const requestAgeMaxMs = 15 * 60_000;

/** The bundle is named after its content. A new one is created before the old one is deleted, so pods always find one. */
export function servingTrustBundleController(context: ControllerContext): Controller {
  const { client, informers, options } = context;
  const ref = resourceRefs.clusterTrustBundles;
  const bundles = informers.optional<ClusterTrustBundle>(ref, { fieldSelector: `spec.signerName=${signerName}` });

  const publish = async (trustBundle: string): Promise<void> => {
    const name = `${signerName.replace("/", ":")}:${hash("sha256", trustBundle).slice(0, 24)}`;
    const spec = { signerName, trustBundle };
    const current = bundles.lister.get(name);
    if (current === undefined) await client.create(ref, { metadata: { name }, spec });
    else if (current.spec.trustBundle !== trustBundle) await client.update(ref, { ...current, spec });
    for (const other of bundles.lister.list().map(objectKey))
      if (other !== name) await client.delete(ref, { name: other });
  };
  const controller = queueController(context, "kube-apiserver-serving-clustertrustbundle-publisher", {
    concurrency: 1,
    async reconcile() {
      const trustBundle = trustAnchorsIn(options.rootCa ?? "");
      if (trustBundle === "") return undefined;
      if (!bundles.isServed) return unservedRetryMs;
      try {
        await publish(trustBundle);
        return undefined;
      } catch (error) {
        // The queue's own backoff would grow for as long as the resource is not served.
        if (hasCode(error, 404)) return unservedRetryMs;
        throw error;
      }
    },
  });
  const enqueue = (): void => controller.queue.add(signerName);
  bundles.onChange(enqueue);
  options.onRootCaChange?.(enqueue);
  enqueue();
  return controller;
}

export function podCertificateRequestCleaner(context: ControllerContext): Controller {
  const ref = resourceRefs.podCertificateRequests;
  const requests = context.informers.optional(ref, { metadataOnly: true });
  const controller = queueController(context, "podcertificaterequest-cleaner", {
    concurrency: 2,
    async reconcile(key) {
      const metadata = requests.lister.get(key)?.metadata;
      if (metadata === undefined || metadata.deletionTimestamp !== undefined) return undefined;
      const { namespace = "", name = "", uid = "", creationTimestamp = "" } = metadata;
      const remainingMs = (parseTime(creationTimestamp) ?? 0) + requestAgeMaxMs - context.clock.nowMs();
      if (remainingMs > 0) return Math.min(remainingMs, requestAgeMaxMs);
      return context.client.delete(ref, { namespace, name }, { preconditions: { uid } });
    },
  });
  requests.onChange(({ object }) => controller.queue.add(objectKey(object)));
  return controller;
}

/** A CA file may hold what the API rejects in a bundle: duplicates, and certificates that are not authorities. */
function trustAnchorsIn(pem: string): string {
  const anchors = decodePem(pem).filter(({ label, bytes }) => label === "CERTIFICATE" && isAuthority(bytes));
  return [...new Set(anchors.map(({ label, bytes }) => encodePem(label, bytes)))].join("");
}

function isAuthority(der: Uint8Array): boolean {
  try {
    return new X509Certificate(der).ca;
  } catch {
    return false;
  }
}

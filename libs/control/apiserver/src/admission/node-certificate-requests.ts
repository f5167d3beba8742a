// The part of NodeRestriction for PodCertificateRequests. Signers certify the identity in a request without checking it,
// so a node may name only a pod of its own, with that pod's service account and a signer that the pod mounts.
import {
  objectAt,
  type Pod,
  type PodCertificateRequest,
  type PodCertificateRequestSpec,
  StatusError,
  textAt,
  typed,
  unexplained,
  type JsonObject,
} from "@triarch/apimachinery";
import type { ResourceStore } from "@triarch/api-storage";
import type { BoundObjectKind } from "@triarch/auth";
import type { AuthorizerChain } from "../identity/authorizer-chain.ts";
import { boundResource, readFresh } from "../identity/bound-objects.ts";
import { type CreateAdmission, forbiddenError } from "./admission.ts";

const mirrorAnnotation = "kubernetes.io/config.mirror";
const named = "named in the PodCertificateRequest";
const quoted = (text = ""): string => JSON.stringify(text);

/** @throws StatusError 403, or 500 as in Kubernetes if a stale cache could be the cause */
export async function checkCertificateRequest(
  { store, authorizer }: { readonly store: ResourceStore; readonly authorizer: AuthorizerChain },
  request: CreateAdmission,
  nodeName: string,
): Promise<void> {
  const { namespace, object } = request;
  const spec: Partial<PodCertificateRequestSpec> = typed<Partial<PodCertificateRequest>>(object).spec ?? {};
  const { podName = "", serviceAccountName: accountName = "", signerName = "" } = spec;
  const podKey = quoted(`${namespace}/${podName}`);
  const forbid = (why: string): never => {
    throw forbiddenError(request, object, why);
  };
  const mismatch = (what: string): never => {
    throw new StatusError(unexplained(`PodCertificateRequest for pod ${podKey} ${what}`));
  };
  if (spec.nodeName !== nodeName) {
    const given = quoted(spec.nodeName);
    forbid(`PodCertificateRequest.Spec.NodeName=${given}, which is not the requesting node ${quoted(nodeName)}`);
  }
  const nodeUid = uidOf(await read(store, "Node", "", nodeName));
  if (spec.nodeUID !== nodeUid) {
    mismatch(`names node UID ${quoted(spec.nodeUID)}, inconsistent with the running node (${quoted(nodeUid)})`);
  }
  const pod = typed<Pod>(await read(store, "Pod", namespace, podName));
  // Kubernetes compares the uid first, and so reveals the uids of other nodes' pods.
  if (pod.spec?.nodeName !== nodeName) forbid(`pod ${podKey} is not running on node ${quoted(nodeName)} ${named}`);
  if (spec.podUID !== pod.metadata?.uid) {
    mismatch(`contains pod UID (${quoted(spec.podUID)}) which differs from running pod ${quoted(pod.metadata?.uid)}`);
  }
  if (pod.metadata?.annotations?.[mirrorAnnotation] !== undefined) forbid(`pod ${podKey} is a mirror pod`);
  if (accountName !== pod.spec?.serviceAccountName) {
    const differs = `that differs from running pod (${quoted(pod.spec?.serviceAccountName)})`;
    forbid(`PodCertificateRequest for pod ${podKey} contains serviceAccountName (${quoted(accountName)}) ${differs}`);
  }
  const accountUid = uidOf(await read(store, "ServiceAccount", namespace, accountName));
  if (spec.serviceAccountUID !== accountUid) {
    const differs = `which differs from the running service account (${quoted(accountUid)})`;
    mismatch(`names service account UID ${quoted(spec.serviceAccountUID)}, ${differs}`);
  }
  if (mountsSigner(pod, signerName) || (await isGrantedSigner(authorizer, request, { signerName, accountName })))
    return;
  forbid(`pod ${podKey} does not mount a podCertificate projected volume for signer ${quoted(signerName)}`);
}

function mountsSigner({ spec }: Pod, signerName: string): boolean {
  const sources = (spec?.volumes ?? []).flatMap(({ projected }) => projected?.sources ?? []);
  return sources.some(({ podCertificate }) => podCertificate?.signerName === signerName);
}

/** A role can allow a signer for a service account, for agents that request certificates in the name of their node. */
async function isGrantedSigner(
  authorizer: AuthorizerChain,
  { user, namespace, resource }: CreateAdmission,
  { signerName, accountName }: { readonly signerName: string; readonly accountName: string },
): Promise<boolean> {
  const { allowed } = await authorizer.decide(user, {
    kind: "resource",
    verb: "request-serviceaccounts-podcertificate-signer",
    apiGroup: resource.group,
    resource: signerName.replaceAll("/", ":"),
    subresource: "",
    namespace,
    name: accountName,
  });
  return allowed;
}

async function read(store: ResourceStore, kind: BoundObjectKind, namespace: string, name: string): Promise<JsonObject> {
  const found = name === "" ? undefined : await readFresh(store, boundResource(kind), namespace, name);
  if (found !== undefined) return found;
  const key = quoted(namespace === "" ? name : `${namespace}/${name}`);
  const what = `${kind === "ServiceAccount" ? "service account" : kind.toLowerCase()} ${key}`;
  throw new StatusError(
    unexplained(`while retrieving ${what} ${named}: ${kind.toLowerCase()} ${quoted(name)} not found`),
  );
}

function uidOf(object: JsonObject): string {
  return textAt(objectAt(object, "metadata"), "uid");
}

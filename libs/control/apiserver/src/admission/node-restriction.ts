// NodeRestriction: a kubelet may write only its own Node, Lease and ResourceSlices, and the pods bound to it, and only
// the fields that a kubelet owns. This keeps it from attracting other pods, or their Secrets, to its machine.
import { findResource } from "@triarch/api";
import {
  guardLeaseName,
  guardNamespace,
  isObject,
  type JsonObject,
  listAt,
  objectAt,
  semanticEqual,
  textAt,
} from "@triarch/apimachinery";
import { nodeLeaseNamespace, nodeNameOf } from "@triarch/auth";
import { assertDefined } from "@triarch/base";
import { parseCsr } from "@triarch/pki";
import type { AuthorizerChain } from "../identity/authorizer-chain.ts";
import { readFresh } from "../identity/bound-objects.ts";
import type { ResourceStore } from "@triarch/api-storage";
import { type AdmissionPlugin, type AdmissionRequest, isCore, forbiddenError } from "./admission.ts";
import { checkCertificateRequest } from "./node-certificate-requests.ts";
import { changedLabels, forbiddenLabels } from "./node-labels.ts";
import { referencesOf } from "./pod-references.ts";

type Reject = (why: string) => never;

const itself = "with spec.nodeName set to itself";
const expansionFields = ["capacity", "conditions", "allocatedResources", "allocatedResourceStatuses"];
const mirrorAnnotation = "kubernetes.io/config.mirror";

export function nodeRestriction(store: ResourceStore, authorizer: AuthorizerChain): AdmissionPlugin {
  const nodes = assertDefined(findResource("", "v1", "nodes"), "nodes are not served");
  return {
    name: "NodeRestriction",
    admitCreate: async (request) => {
      const nodeName = nodeNameOf(request.user);
      if (nodeName === undefined) return;
      const { object } = request;
      const reject = rejecter(request, object);
      const name = textAt(objectAt(object, "metadata"), "name");
      if (isCertificateRequest(request)) return checkCertificateRequest({ store, authorizer }, request, nodeName);
      if (request.resource.group === "certificates.k8s.io") return checkCsr(request.user.name, object, reject);
      if (isSlice(request)) return checkSlice(nodeName, object, "create", reject);
      if (isCore(request, "nodes")) return checkNewNode(nodeName, object, reject);
      if (isCore(request, "pods")) {
        checkMirrorPod(nodeName, object, reject);
        const owner = ownersOf(object)[0] ?? {};
        const uid = textAt(objectAt((await readFresh(store, nodes, "", nodeName)) ?? {}, "metadata"), "uid");
        if (textAt(owner, "uid") !== uid) {
          reject(`node ${nodeName} UID mismatch: expected ${textAt(owner, "uid")} got ${uid}`);
        }
      } else checkOwnName(request, nodeName, name, reject);
    },
    admitUpdate: (request, next, old) => {
      const nodeName = nodeNameOf(request.user);
      if (nodeName === undefined) return;
      const reject = rejecter(request, next);
      const { group, resource } = request.resource;
      if (isCertificateRequest(request)) reject("unexpected operation UPDATE");
      if (group === "" && resource === "pods") checkPodUpdate(request, nodeName, { next, old }, reject);
      else if (group === "" && resource === "nodes") checkNodeUpdate(nodeName, next, old, reject);
      else if (group === "" && resource === "persistentvolumeclaims") checkClaimUpdate(nodeName, { next, old }, reject);
      else if (isSlice(request)) checkSlice(nodeName, old, "update", reject);
      else checkOwnName(request, nodeName, request.name ?? "", reject);
    },
    admitDelete: (request, old) => {
      const nodeName = nodeNameOf(request.user);
      if (nodeName === undefined) return;
      const reject = rejecter(request, old);
      if (isCertificateRequest(request)) reject("unexpected operation DELETE");
      if (isSlice(request)) return checkSlice(nodeName, old, "delete", reject);
      if (!isCore(request, "pods")) return checkOwnName(request, nodeName, request.name ?? "", reject);
      if (nodeOf(old) !== nodeName) reject(`node "${nodeName}" can only delete pods ${itself}`);
    },
  };
}

function isCertificateRequest({ resource }: AdmissionRequest): boolean {
  return resource.group === "certificates.k8s.io" && resource.resource === "podcertificaterequests";
}

function isSlice({ resource }: AdmissionRequest): boolean {
  return resource.group === "resource.k8s.io" && resource.resource === "resourceslices";
}

/** A slice's node cannot be changed. The authorizer sees neither a new slice, nor each one of a deleted collection. */
function checkSlice(nodeName: string, slice: JsonObject, verb: string, reject: Reject): void {
  if (nodeOf(slice) !== nodeName)
    reject(`can only ${verb} ResourceSlice with the same NodeName as the requesting node`);
}

function rejecter(request: AdmissionRequest, object: JsonObject): Reject {
  return (why) => {
    throw forbiddenError(request, object, why);
  };
}

/** A node requests kubelet certificates only in its own name. */
async function checkCsr(userName: string, csr: JsonObject, reject: Reject): Promise<void> {
  const spec = objectAt(csr, "spec");
  const kubeletSigners = ["kubernetes.io/kubelet-serving", "kubernetes.io/kube-apiserver-client-kubelet"];
  if (!kubeletSigners.includes(textAt(spec, "signerName"))) return;
  const pem = Buffer.from(textAt(spec, "request"), "base64").toString();
  const { commonName } = await parseCsr(pem).catch((error: Error) => reject(`unable to parse csr: ${error.message}`));
  if (commonName !== userName) reject(`can only create a node CSR with CN=${userName}`);
}

function checkNewNode(nodeName: string, node: JsonObject, reject: Reject): void {
  const name = textAt(objectAt(node, "metadata"), "name");
  if (name !== nodeName) reject(`node "${nodeName}" is not allowed to modify node "${name}"`);
  checkPodRanges(nodeName, node, {}, reject);
  const forbidden = forbiddenLabels(changedLabels(labelsOf(node), {}));
  if (forbidden.length > 0) {
    reject(`node "${nodeName}" is not allowed to set the following labels: ${forbidden.join(", ")}`);
  }
}

function checkNodeUpdate(nodeName: string, next: JsonObject, old: JsonObject, reject: Reject): void {
  const name = textAt(objectAt(old, "metadata"), "name");
  if (name !== nodeName) reject(`node "${nodeName}" is not allowed to modify node "${name}"`);
  const taintsOf = (node: JsonObject): JsonObject[string] => objectAt(node, "spec")?.["taints"];
  if (!semanticEqual(taintsOf(next), taintsOf(old))) reject(`node "${nodeName}" is not allowed to modify taints`);
  checkPodRanges(nodeName, next, old, reject);
  const isCordoned = (node: JsonObject): boolean => objectAt(node, "spec")?.["unschedulable"] === true;
  if (isCordoned(old) && !isCordoned(next)) reject(`node "${nodeName}" is not allowed to uncordon itself`);
  // A node with a nonexistent owner would be garbage collected.
  if (!semanticEqual(ownersOf(next), ownersOf(old))) {
    reject(`node "${nodeName}" is not allowed to modify ownerReferences`);
  }
  const forbidden = forbiddenLabels(changedLabels(labelsOf(next), labelsOf(old)));
  if (forbidden.length > 0) reject(`is not allowed to modify labels: ${forbidden.join(", ")}`);
}

/** Other nodes route a pod range to its node, so a node that chose its own could receive another node's traffic. */
function checkPodRanges(nodeName: string, next: JsonObject, old: JsonObject, reject: Reject): void {
  const rangesOf = (node: JsonObject): string => {
    const spec = objectAt(node, "spec") ?? {};
    return JSON.stringify([textAt(spec, "podCIDR"), listAt(spec, "podCIDRs")]);
  };
  if (rangesOf(next) !== rangesOf(old)) reject(`node "${nodeName}" is not allowed to set its pod ranges`);
}

/** A kubelet may create only mirror pods of its static pods, and those must not refer to API objects. */
function checkMirrorPod(nodeName: string, pod: JsonObject, reject: Reject): void {
  const annotations = objectAt(objectAt(pod, "metadata") ?? {}, "annotations") ?? {};
  if (annotations[mirrorAnnotation] === undefined) {
    reject(`pod does not have "${mirrorAnnotation}" annotation, node "${nodeName}" can only create mirror pods`);
  }
  if (nodeOf(pod) !== nodeName) reject(`node "${nodeName}" can only create pods ${itself}`);
  checkOwner(nodeName, ownersOf(pod), reject);
  const [first] = referencesOf(objectAt(pod, "spec") ?? {});
  if (first !== undefined) reject(`node "${nodeName}" can not create pods that reference ${first}`);
}

function checkOwner(nodeName: string, owners: readonly JsonObject[], reject: Reject): void {
  const only = `node "${nodeName}" can only create pods with`;
  const [owner, ...more] = owners;
  if (more.length > 0) reject(`${only} a single owner reference set to itself`);
  const isOwn = owner?.["apiVersion"] === "v1" && owner["kind"] === "Node" && owner["name"] === nodeName;
  if (!isOwn) return reject(`${only} an owner reference set to itself`);
  if (owner["controller"] !== true) reject(`${only} a controller owner reference set to itself`);
  if (owner["blockOwnerDeletion"] === true) {
    reject(`node "${nodeName}" must not set blockOwnerDeletion on an owner reference`);
  }
}

interface Change {
  readonly next: JsonObject;
  readonly old: JsonObject;
}

function checkPodUpdate(request: AdmissionRequest, nodeName: string, { next, old }: Change, reject: Reject): void {
  const { subresource = "" } = request;
  if (subresource === "") {
    reject(`unexpected operation "UPDATE", node "${nodeName}" can only create and delete mirror pods`);
  }
  if (subresource !== "status") {
    reject(`unexpected pod subresource "${subresource}", only 'status' and 'eviction' are allowed`);
  }
  if (nodeOf(old) !== nodeName) reject(`node "${nodeName}" can only update pod status for pods ${itself}`);
  if (!semanticEqual(labelsOf(next), labelsOf(old))) {
    reject(`node "${nodeName}" cannot update labels through pod status`);
  }
  // These name the claims that the node may read.
  const isChanged = (field: string): boolean =>
    !semanticEqual(objectAt(next, "status")?.[field], objectAt(old, "status")?.[field]);
  if (isChanged("resourceClaimStatuses")) reject(`node "${nodeName}" cannot update resource claim statuses`);
  if (isChanged("extendedResourceClaimStatus")) {
    reject(`node "${nodeName}" cannot update extended resource claim status`);
  }
}

/** A kubelet may report the progress of a volume expansion, and may change nothing else in the claim. */
function checkClaimUpdate(nodeName: string, { next, old }: Change, reject: Reject): void {
  const without = (object: JsonObject | undefined, fields: readonly string[]): JsonObject =>
    Object.fromEntries(Object.entries(object ?? {}).filter(([field]) => !fields.includes(field)));
  const fixedPart = (claim: JsonObject): JsonObject => ({
    metadata: without(objectAt(claim, "metadata"), ["resourceVersion", "managedFields"]),
    spec: objectAt(claim, "spec") ?? {},
    status: without(objectAt(claim, "status"), expansionFields),
  });
  if (!semanticEqual(fixedPart(next), fixedPart(old))) {
    const allowed = expansionFields.map((field) => `status.${field}`).join(", ");
    reject(`node "${nodeName}" is not allowed to update fields other than ${allowed}`);
  }
}

/** Leases and CSINodes must have the name of their node. */
function checkOwnName({ resource, namespace }: AdmissionRequest, nodeName: string, name: string, reject: Reject): void {
  if (resource.group === "coordination.k8s.io" && resource.resource === "leases") {
    if (namespace === guardNamespace && name === guardLeaseName(nodeName)) return;
    if (namespace !== nodeLeaseNamespace) {
      reject(`can only access leases in the "${nodeLeaseNamespace}" system namespace`);
    }
    if (name !== nodeName) reject("can only access node lease with the same name as the requesting node");
  }
  if (resource.group === "storage.k8s.io" && resource.resource === "csinodes" && name !== nodeName) {
    reject("can only access CSINode with the same name as the requesting node");
  }
}

function nodeOf(object: JsonObject): string {
  return textAt(objectAt(object, "spec"), "nodeName");
}

function labelsOf(object: JsonObject): JsonObject {
  return objectAt(objectAt(object, "metadata") ?? {}, "labels") ?? {};
}

function ownersOf(object: JsonObject): readonly JsonObject[] {
  return listAt(objectAt(object, "metadata") ?? {}, "ownerReferences").filter(isObject);
}

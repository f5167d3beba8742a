// Admission of certificates.k8s.io: checks who may approve, sign and attest for a signer, and rejects requests for a
// `system:masters` client certificate.
import { requestedOrganizations } from "@triarch/api";
import {
  deepEqual,
  forbidden,
  invalidObject,
  type JsonObject,
  objectAt,
  semanticEqual,
  StatusError,
  textAt,
} from "@triarch/apimachinery";
import type { UserInfo } from "@triarch/auth";
import type { AuthorizerChain } from "../identity/authorizer-chain.ts";
import { type AdmissionPlugin, type AdmissionRequest, forbiddenError } from "./admission.ts";
import { withoutBookkeeping } from "./role-escalation.ts";

const clientSigner = "kubernetes.io/kube-apiserver-client";
const servers = "system:masters";

export function certificateApproval(authorizer: AuthorizerChain): AdmissionPlugin {
  return {
    name: "CertificateApproval",
    validateUpdate: async (request, next, old) => {
      if (!isRequest(request, "approval") || (await mayActFor(authorizer, request.user, "approve", signerOf(old))))
        return;
      const why = `user not permitted to approve requests with signerName ${JSON.stringify(signerOf(old))}`;
      throw forbiddenError(request, next, why);
    },
  };
}

export function certificateSigning(authorizer: AuthorizerChain): AdmissionPlugin {
  return {
    name: "CertificateSigning",
    validateUpdate: async (request, next, old) => {
      if (isResource(request, "podcertificaterequests")) return checkPodSigner(authorizer, request, next, old);
      if (!isRequest(request, "status") || !isSigned(next, old)) return;
      if (await mayActFor(authorizer, request.user, "sign", signerOf(old))) return;
      const why = `user not permitted to sign requests with signerName ${JSON.stringify(signerOf(old))}`;
      throw forbiddenError(request, next, why);
    },
  };
}

/** Kubernetes makes this check the last step of validation, so a rejection is a 422. */
async function checkPodSigner(
  authorizer: AuthorizerChain,
  { user, resource, name = "" }: AdmissionRequest,
  next: JsonObject,
  old: JsonObject,
): Promise<void> {
  const signer = signerOf(old);
  if (semanticEqual(next["status"], old["status"]) || (await mayActFor(authorizer, user, "sign", signer))) return;
  const why = `User ${JSON.stringify(user.name)} is not permitted to "sign" for signer ${JSON.stringify(signer)}`;
  throw new StatusError(invalidObject(resource, name, [forbidden("spec.signerName", why)]));
}

export function trustBundleAttest(authorizer: AuthorizerChain): AdmissionPlugin {
  const check = async (request: AdmissionRequest, bundle: JsonObject, old?: JsonObject): Promise<void> => {
    if (!isResource(request, "clustertrustbundles") || signerOf(bundle) === "") return;
    // Label changes are checked too, because pods select a signer's bundles by their labels.
    if (old !== undefined && semanticEqual(withoutBookkeeping(bundle), withoutBookkeeping(old))) return;
    if (await mayActFor(authorizer, request.user, "attest", signerOf(bundle))) return;
    const why = `user not permitted to attest for signerName ${JSON.stringify(signerOf(bundle))}`;
    throw forbiddenError(request, bundle, why);
  };
  return {
    name: "ClusterTrustBundleAttest",
    validateCreate: (request) => check(request, request.object),
    validateUpdate: check,
  };
}

export const certificateSubjectRestriction: AdmissionPlugin = {
  name: "CertificateSubjectRestriction",
  validateCreate: (request) => {
    const { object } = request;
    if (!isRequest(request, "") || signerOf(object) !== clientSigner) return;
    if (!requestedOrganizations(textAt(objectAt(object, "spec"), "request")).includes(servers)) return;
    throw forbiddenError(request, object, `use of ${clientSigner} signer with ${servers} group is not allowed`);
  },
};

function isRequest(request: AdmissionRequest, subresource: string): boolean {
  return isResource(request, "certificatesigningrequests") && (request.subresource ?? "") === subresource;
}

function isResource({ resource }: AdmissionRequest, plural: string): boolean {
  return resource.group === "certificates.k8s.io" && resource.resource === plural;
}

/** The permission may name the signer, or all signers of its domain (`example.com/*`). */
async function mayActFor(
  authorizer: AuthorizerChain,
  user: UserInfo,
  verb: "approve" | "sign" | "attest",
  signer: string,
): Promise<boolean> {
  const domain = signer.split("/", 1)[0] ?? "";
  const signers = {
    kind: "resource",
    apiGroup: "certificates.k8s.io",
    resource: "signers",
    subresource: "",
    namespace: "",
  } as const;
  for (const name of [signer, `${domain}/*`]) {
    if ((await authorizer.decide(user, { ...signers, verb, name })).allowed) return true;
  }
  return false;
}

function isSigned(next: JsonObject, old: JsonObject): boolean {
  const [status, before] = [objectAt(next, "status") ?? {}, objectAt(old, "status") ?? {}];
  return (
    !deepEqual(status["certificate"], before["certificate"]) ||
    !semanticEqual(status["conditions"], before["conditions"])
  );
}

function signerOf(object: JsonObject): string {
  return textAt(objectAt(object, "spec"), "signerName");
}

// Admission of CertificateSigningRequests: checks who may approve and who may sign for a signer, and rejects requests
// for a `system:masters` client certificate.
import { requestedOrganizations } from "@triarch/api";
import { deepEqual, type JsonObject, objectAt, semanticEqual, textAt } from "@triarch/apimachinery";
import type { UserInfo } from "@triarch/auth/internal";
import type { AuthorizerChain } from "../identity/authorizer-chain.ts";
import { type AdmissionPlugin, type AdmissionRequest, forbiddenError } from "./admission.ts";

const clientSigner = "kubernetes.io/kube-apiserver-client";
const masters = "system:masters";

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
      if (!isRequest(request, "status") || !isSigned(next, old)) return;
      if (await mayActFor(authorizer, request.user, "sign", signerOf(old))) return;
      const why = `user not permitted to sign requests with signerName ${JSON.stringify(signerOf(old))}`;
      throw forbiddenError(request, next, why);
    },
  };
}

export const certificateSubjectRestriction: AdmissionPlugin = {
  name: "CertificateSubjectRestriction",
  validateCreate: (request) => {
    const { object } = request;
    if (!isRequest(request, "") || signerOf(object) !== clientSigner) return;
    if (!requestedOrganizations(textAt(objectAt(object, "spec"), "request")).includes(masters)) return;
    throw forbiddenError(request, object, `use of ${clientSigner} signer with ${masters} group is not allowed`);
  },
};

function isRequest({ resource, subresource = "" }: AdmissionRequest, part: string): boolean {
  const isResource = resource.group === "certificates.k8s.io" && resource.resource === "certificatesigningrequests";
  return isResource && subresource === part;
}

/** The permission may name the signer, or all signers of its domain (`example.com/*`). */
async function mayActFor(
  authorizer: AuthorizerChain,
  user: UserInfo,
  verb: "approve" | "sign",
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

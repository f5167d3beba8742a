export { bearerToken, combineVerifiers, createAuthenticator, invalidTokenText } from "./authenticate.ts";
export type {
  Authentication,
  Authenticator,
  CertificateSubject,
  Credentials,
  StaticToken,
  TokenAuthentication,
  TokenVerifier,
} from "./authenticate.ts";
export { serviceAccountTokens } from "./service-account-tokens.ts";
export type {
  BoundObject,
  BoundObjects,
  BoundObjectKind,
  ServiceAccountTokens,
  ServiceAccountTokensOptions,
  TokenClaims,
} from "./service-account-tokens.ts";
export { builtInReason, componentUsers, createAuthorizer, isUnruled, forbiddenMessage } from "./authorize.ts";
export type { Authorizer } from "./authorize.ts";
export { missingRights, quotedList } from "./escalation.ts";
export { ruleAllows } from "./policy-rule.ts";
export type { PolicyRule, RequestAttributes } from "./policy-rule.ts";
export { nodeLeaseNamespace } from "./node-authorizer.ts";
export { parseTokenFile } from "./token-file.ts";
export {
  anonymousUser,
  authenticatedGroup,
  administratorsGroup,
  nodeNameOf,
  nodesGroup,
  serviceAccountUserName,
  unauthenticatedGroup,
} from "./user.ts";
export type { UserInfo } from "./user.ts";
export {
  bootstrappersGroup,
  bootstrapSecretName,
  bootstrapSecretType,
  bootstrapTokenExpiryMs,
  bootstrapTokenSecret,
  bootstrapTokenVerifier,
  checkBootstrapToken,
  generateBootstrapToken,
  parseBootstrapToken,
} from "./bootstrap-tokens.ts";
export type { BootstrapToken } from "./bootstrap-tokens.ts";
export { delegatedAuth, kubeletAttributes } from "./delegated.ts";
export type { DelegatedAuth } from "./delegated.ts";
export type { NodeGraph } from "./node-authorizer.ts";
export { jwtVerifier, oidcVerifier, providerKeys } from "./oidc.ts";
export type { OidcEnvironment, OidcSettings, ProviderKeys } from "./oidc.ts";
export { secretTokenVerifier, signSecretToken } from "./secret-tokens.ts";
export { issuerOf, keyIdOf, signingKey, verificationKeys } from "./signing-keys.ts";
export {
  decodeHostRecord,
  encodeHostRecord,
  hostOfCertificate,
  hostRecordName,
  hostRecordType,
  hostUnit,
  isCertificateRevoked,
  isHostRemoved,
  revokedRecord,
} from "./host-records.ts";
export type { CertificateHost, HostRecord } from "./host-records.ts";

export { clusterControllers } from "./cluster-controllers.ts";
export { holderIdOf } from "./holder-id.ts";
export { isComponent } from "./component-certificates.ts";

// The fields of Traefik's kinds Middleware and MiddlewareTCP, at the pinned version. Pure.
import { anyValue, boolean, each, integer, intOrString, list, map, object, string } from "./schema-shapes.ts";
import { reference, service, strings } from "./traefik-services.ts";

const passwords = object({ ...each(string, "headerField realm secret"), removeHeader: boolean });
const ipStrategy = object({ ...each(integer, "depth ipv6Subnet"), excludedIPs: strings });
const sourceCriterion = object({ ipStrategy, requestHeaderName: string, requestHost: boolean });
const clientTls = { ...each(string, "caSecret certSecret"), insecureSkipVerify: boolean };
const issuer = each(boolean, "commonName country domainComponent locality organization province serialNumber");

const forwardAuth = object({
  ...each(string, "address authResponseHeadersRegex authSigninURL headerField"),
  ...each(strings, "addAuthCookiesToResponse authRequestHeaders authResponseHeaders"),
  ...each(boolean, "forwardBody preserveLocationHeader preserveRequestMethod trustForwardHeader"),
  ...each(integer, "maxBodySize maxResponseBodySize"),
  tls: object({ ...clientTls, caOptional: boolean }),
});

const headers = object({
  ...each(
    boolean,
    `accessControlAllowCredentials addVaryHeader browserXssFilter contentTypeNosniff forceSTSHeader frameDeny
    isDevelopment sslForceHost sslRedirect sslTemporaryRedirect stsIncludeSubdomains stsPreload`,
  ),
  ...each(
    strings,
    `accessControlAllowHeaders accessControlAllowMethods accessControlAllowOriginList accessControlAllowOriginListRegex
    accessControlExposeHeaders allowedHosts hostsProxyHeaders`,
  ),
  ...each(
    string,
    `contentSecurityPolicy contentSecurityPolicyReportOnly customBrowserXSSValue customFrameOptionsValue featurePolicy
    permissionsPolicy publicKey referrerPolicy sslHost`,
  ),
  ...each(integer, "accessControlMaxAge stsSeconds"),
  ...each(map(string), "customRequestHeaders customResponseHeaders sslProxyHeaders"),
});

const redis = object({
  ...each(integer, "db maxActiveConns minIdleConns poolSize"),
  ...each(intOrString, "dialTimeout readTimeout writeTimeout"),
  endpoints: strings,
  secret: string,
  tls: object(clientTls),
});

export const middleware = object({
  addPrefix: object({ prefix: string }),
  basicAuth: passwords,
  buffering: object({
    ...each(integer, "maxRequestBodyBytes maxResponseBodyBytes memRequestBodyBytes memResponseBodyBytes"),
    retryExpression: string,
  }),
  chain: object({ middlewares: list(reference) }),
  circuitBreaker: object({
    ...each(intOrString, "checkPeriod fallbackDuration recoveryDuration"),
    expression: string,
    responseCode: integer,
  }),
  compress: object({
    ...each(strings, "encodings excludedContentTypes includedContentTypes"),
    defaultEncoding: string,
    minResponseBodyBytes: integer,
  }),
  contentType: object({ autoDetect: boolean }),
  digestAuth: passwords,
  encodedCharacters: object(
    each(
      boolean,
      `allowEncodedBackSlash allowEncodedHash allowEncodedNullCharacter allowEncodedPercent allowEncodedQuestionMark
      allowEncodedSemicolon allowEncodedSlash`,
    ),
  ),
  errors: object({
    ...each(strings, "errorRequestHeaders status"),
    query: string,
    service,
    statusRewrites: map(integer),
  }),
  forwardAuth,
  grpcWeb: object({ allowOrigins: strings }),
  headers,
  inFlightReq: object({ amount: integer, sourceCriterion }),
  ipAllowList: object({ ipStrategy, rejectStatusCode: integer, sourceRange: strings }),
  ipWhiteList: object({ ipStrategy, sourceRange: strings }),
  passTLSClientCert: object({
    info: object({
      ...each(boolean, "notAfter notBefore sans serialNumber"),
      issuer: object(issuer),
      subject: object({ ...issuer, organizationalUnit: boolean }),
    }),
    pem: boolean,
  }),
  plugin: map(anyValue),
  rateLimit: object({ ...each(integer, "average burst"), period: intOrString, redis, sourceCriterion }),
  redirectRegex: object({ ...each(string, "regex replacement"), permanent: boolean }),
  redirectScheme: object({ ...each(string, "port scheme"), permanent: boolean }),
  replacePath: object({ path: string }),
  replacePathRegex: object(each(string, "regex replacement")),
  retry: object({
    ...each(integer, "attempts maxRequestBodyBytes"),
    ...each(boolean, "disableRetryOnNetworkError retryNonIdempotentMethod"),
    ...each(intOrString, "initialInterval timeout"),
    status: strings,
  }),
  stripPrefix: object({ forceSlash: boolean, prefixes: strings }),
  stripPrefixRegex: object({ regex: strings }),
});

export const tcpMiddleware = object({
  ...each(object({ sourceRange: strings }), "ipAllowList ipWhiteList"),
  inFlightConn: object({ amount: integer }),
});

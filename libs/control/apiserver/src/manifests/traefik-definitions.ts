// The definitions of Traefik's kinds at the pinned version: field names, types, choices and required fields. Traefik
// ignores a field that it does not know, so without a schema a misspelled `middlewares` publishes a protected site. Pure.
import type { JsonObject } from "@triarch/apimachinery";
import { boolean, each, type Fields, integer, intOrString, list, object, oneOf, string } from "./schema-shapes.ts";
import { middleware, tcpMiddleware } from "./traefik-middlewares.ts";
import { backendFields, reference, service, strings, traefikService } from "./traefik-services.ts";

const domain = object({ main: string, sans: strings });
const certificate = object({ secretName: string }, "secretName");
const proxyProtocol = object({ version: integer });
const routeFields = { match: string, middlewares: list(reference), priority: integer };
const routeTls = {
  ...each(string, "certResolver secretName"),
  ...each(reference, "options store"),
  domains: list(domain),
};
const protocolTls = { ...each(strings, "cipherSuites curvePreferences"), ...each(string, "maxVersion minVersion") };

const backendTls = {
  ...protocolTls,
  ...each(strings, "certificatesSecrets rootCAsSecrets"),
  ...each(string, "peerCertURI serverName"),
  insecureSkipVerify: boolean,
  rootCAs: list(object(each(string, "configMap secret"))),
  spiffe: object({ ids: strings, trustDomain: string }),
};

const httpRoute = object(
  {
    ...routeFields,
    kind: oneOf("Rule"),
    observability: object({
      ...each(boolean, "accessLogs metrics tracing"),
      traceVerbosity: oneOf("minimal", "detailed"),
    }),
    services: list(service),
    syntax: string,
  },
  "match",
);

const tcpService = object(
  { ...backendFields, proxyProtocol, serversTransport: string, terminationDelay: integer, tls: boolean },
  "name",
  "port",
);

const clientAuthType = oneOf(
  "NoClientCert",
  "RequestClientCert",
  "RequireAnyClientCert",
  "VerifyClientCertIfGiven",
  "RequireAndVerifyClientCert",
);

/** The `spec` of each kind. Traefik reads no custom resource until all of these kinds exist. */
const specs: Fields = {
  IngressRoute: routes(httpRoute, { parentRefs: list(reference), tls: object(routeTls) }),
  IngressRouteTCP: routes(object({ ...routeFields, services: list(tcpService), syntax: oneOf("v3", "v2") }, "match"), {
    tls: object({ ...routeTls, passthrough: boolean }),
  }),
  IngressRouteUDP: routes(object({ services: list(object(backendFields, "name", "port")) }), {}),
  Middleware: middleware,
  MiddlewareTCP: tcpMiddleware,
  ServersTransport: object({
    ...backendTls,
    disableHTTP2: boolean,
    forwardingTimeouts: object(
      each(intOrString, "dialTimeout idleConnTimeout pingTimeout readIdleTimeout responseHeaderTimeout"),
    ),
    maxIdleConnsPerHost: integer,
  }),
  ServersTransportTCP: object({
    ...each(intOrString, "dialKeepAlive dialTimeout terminationDelay"),
    proxyProtocol,
    tls: object(backendTls),
  }),
  TLSOption: object({
    ...protocolTls,
    ...each(boolean, "disableSessionTickets preferServerCipherSuites sniStrict"),
    alpnProtocols: strings,
    clientAuth: object({ clientAuthType, secretNames: strings }),
  }),
  TLSStore: object({
    certificates: list(certificate),
    defaultCertificate: certificate,
    defaultGeneratedCert: object({ domain, resolver: string }),
  }),
  TraefikService: traefikService,
};

export function traefikDefinitions(): JsonObject[] {
  return Object.entries(specs).map(([kind, spec]) => {
    const singular = kind.toLowerCase();
    const openAPIV3Schema = object({ ...each(string, "apiVersion kind"), metadata: { type: "object" }, spec }, "spec");
    return {
      apiVersion: "apiextensions.k8s.io/v1",
      kind: "CustomResourceDefinition",
      metadata: { name: `${singular}s.traefik.io` },
      spec: {
        group: "traefik.io",
        scope: "Namespaced",
        names: { kind, singular, plural: `${singular}s` },
        versions: [{ name: "v1alpha1", served: true, storage: true, schema: { openAPIV3Schema } }],
      },
    };
  });
}

function routes(route: JsonObject, others: Fields): JsonObject {
  return object({ entryPoints: strings, ingressClassName: string, routes: list(route), ...others }, "routes");
}

// The fields with which Traefik's kinds name a backend, and those of the kind TraefikService, at the pinned version. Pure.
import { boolean, each, integer, intOrString, list, map, object, oneOf, string } from "./schema-shapes.ts";

export const strings = list(string);
export const reference = object(each(string, "name namespace"), "name");

/** Common to HTTP, TCP and UDP. */
export const backendFields = {
  ...each(string, "name namespace"),
  ...each(boolean, "nativeLB nodePortLB"),
  port: intOrString,
  weight: integer,
};

const sticky = object({
  cookie: object({
    ...each(string, "domain name path"),
    ...each(boolean, "httpOnly secure"),
    maxAge: integer,
    sameSite: oneOf("none", "lax", "strict", "None", "Lax", "Strict"),
  }),
});

const serviceFields = {
  ...backendFields,
  ...each(string, "scheme serversTransport"),
  healthCheck: object({
    ...each(string, "hostname method mode path scheme"),
    ...each(integer, "port status"),
    ...each(intOrString, "interval timeout unhealthyInterval"),
    followRedirects: boolean,
    headers: map(string),
  }),
  kind: oneOf("Service", "TraefikService"),
  middlewares: list(reference),
  passHostHeader: boolean,
  passiveHealthCheck: object({ failureWindow: intOrString, maxFailedAttempts: integer }),
  responseForwarding: object({ flushInterval: string }),
  sticky,
  strategy: oneOf("wrr", "p2c", "hrw", "leasttime", "RoundRobin"),
};

export const service = object(serviceFields, "name");

export const traefikService = object({
  failover: object(
    { errors: object({ maxRequestBodyBytes: integer, status: strings }), fallback: service, service },
    "errors",
    "fallback",
    "service",
  ),
  highestRandomWeight: object({ services: list(service) }),
  mirroring: object(
    {
      ...serviceFields,
      maxBodySize: integer,
      mirrorBody: boolean,
      mirrors: list(object({ ...serviceFields, percent: integer }, "name")),
    },
    "name",
  ),
  weighted: object({ services: list(service), sticky }),
});

// What the built-in Traefik does with the annotations of ingress-nginx. Its class `traefik` reads none of them. Its class
// `nginxClass` is served by Traefik's Ingress NGINX provider, which reads most of them, and none of Traefik's own.
import type { Ingress } from "../generated/types.generated.ts";

type Annotations = Readonly<Record<string, string | undefined>>;

/** It is not `nginx`, so that the Ingresses of another controller, or of a removed one, are not published. */
export const nginxClass = "triarch-nginx";
/** Traefik's provider for the class `traefik` does not see an Ingress with this label. */
export const nginxRestrictionLabel = "triarch.dev/nginx-restriction";

const prefix = "nginx.ingress.kubernetes.io/";
/** With the prefix of early releases of ingress-nginx, which no provider of Traefik reads. */
const anyPrefix = /^(nginx\.)?ingress\.kubernetes\.io\//;
const words = (names: string): string[] => names.split(/\s+/);

const rangeNames = words("allowlist-source-range whitelist-source-range");
const limitNames = words("limit-connections limit-rpm limit-rps");
/** A snippet can hold any rule, and a canary has the restrictions of its main Ingress. */
const restrictionNames = new Set([
  ...rangeNames,
  ...limitNames,
  ...words(`auth-secret auth-snippet auth-tls-match-cn auth-tls-secret auth-type auth-url blacklist-source-range canary
    configuration-snippet denylist-source-range enable-modsecurity enable-owasp-core-rules modsecurity-snippet
    proxy-ssl-verify server-snippet`),
]);
/**
 * Those that the pinned version applies. Snippets are turned off, and it has no ModSecurity. Client certificates are
 * left out, because it serves the Ingress without them if the Secret has no CA, or a rule no paths.
 */
const supportedNames = new Set([
  ...rangeNames,
  ...limitNames,
  ...words(`affinity affinity-canary-behavior app-root auth-method auth-realm auth-response-headers auth-secret
    auth-secret-type auth-signin auth-type auth-url
    backend-protocol canary canary-by-cookie canary-by-header canary-by-header-pattern canary-by-header-value
    canary-weight canary-weight-total client-body-buffer-size cors-allow-credentials cors-allow-headers
    cors-allow-methods cors-allow-origin cors-expose-headers cors-max-age custom-headers custom-http-errors
    default-backend enable-access-log enable-cors enable-global-auth force-ssl-redirect from-to-www-redirect
    limit-burst-multiplier permanent-redirect permanent-redirect-code proxy-body-size proxy-buffer-size proxy-buffering
    proxy-buffers-number proxy-connect-timeout proxy-http-version proxy-max-temp-file-size proxy-next-upstream
    proxy-next-upstream-timeout proxy-next-upstream-tries proxy-read-timeout proxy-request-buffering proxy-send-timeout
    proxy-ssl-name proxy-ssl-secret proxy-ssl-server-name proxy-ssl-verify rewrite-target server-alias service-upstream
    session-cookie-domain session-cookie-expires session-cookie-max-age session-cookie-name session-cookie-path
    session-cookie-samesite session-cookie-secure ssl-passthrough ssl-redirect temporal-redirect temporal-redirect-code
    upstream-hash-by upstream-vhost use-regex x-forwarded-prefix`),
]);
const traefikPrefix = "traefik.ingress.kubernetes.io/";
const traefikRestrictions = words("router.entrypoints router.middlewares router.tls.options").map(
  (name) => traefikPrefix + name,
);

export function isSupportedByNginxClass(key: string): boolean {
  return key.startsWith(prefix) && supportedNames.has(key.slice(prefix.length));
}

/** The keys of ingress-nginx's annotations, sorted. */
export function nginxAnnotations(annotations: Annotations): string[] {
  return Object.keys(annotations)
    .filter((key) => anyPrefix.test(key))
    .sort();
}

/** The keys of the annotations that have no effect in the class `nginxClass`, sorted. */
export function ignoredByNginxClass(annotations: Annotations): string[] {
  const traefiks = Object.keys(annotations)
    .filter((key) => key.startsWith(traefikPrefix))
    .sort();
  return [...nginxAnnotations(annotations).filter((key) => !isSupportedByNginxClass(key)), ...traefiks];
}

/** The keys of those of ingress-nginx's annotations that deny some requests, sorted. */
export function nginxRestrictions(annotations: Annotations): string[] {
  return nginxAnnotations(annotations).filter(
    (key) => restrictionNames.has(key.replace(anyPrefix, "")) && !/^(|false|off)$/i.test(annotations[key] ?? ""),
  );
}

/**
 * A restriction that Traefik would skip in the class `nginxClass` while it serves the Ingress. The pinned version
 * itself serves no Ingress whose Secret or range it cannot use.
 *
 * @param seesClients whether Traefik's connections have the clients' own addresses
 */
export function unenforcedRestriction(
  { metadata }: Ingress,
  seesClients: boolean,
): { key: string; problem: string } | undefined {
  const annotations: Annotations = metadata?.annotations ?? {};
  const valueOf = (name: string) => annotations[prefix + name];
  const isOn = (name: string) => valueOf(name)?.toLowerCase() === "true";
  const problemOf = (key: string): string | undefined => {
    const name = key.slice(prefix.length);
    if (!isSupportedByNginxClass(key))
      return "Traefik does not enforce it: replace it with a Middleware or TLSOption, in the class traefik";
    if (name === "canary") return isOn(name) ? undefined : "its value must be true or false";
    if (isOn("ssl-passthrough") || isOn("canary"))
      return "it has no effect beside ssl-passthrough or canary: remove one of them";
    if (name === "auth-secret" && valueOf("auth-type") === undefined) return "it needs auth-type: add that annotation";
    if (name === "proxy-ssl-verify" && !/^on$/i.test(valueOf(name) ?? "")) return "its value must be on or off";
    if (limitNames.includes(name) && !/^\d{1,9}$/.test(valueOf(name) ?? "")) return "its value must be a whole number";
    if (!rangeNames.includes(name)) return undefined;
    if (valueOf("allowlist-source-range") === "")
      return "the empty allowlist-source-range overrides it: remove that one";
    return seesClients
      ? undefined
      : "Traefik sees the nodes' addresses in place of the clients': set externalTrafficPolicy to Local in the Service kube-system/traefik";
  };
  for (const key of [...nginxRestrictions(annotations), ...traefikRestrictions.filter((own) => annotations[own])]) {
    const problem = key.startsWith(traefikPrefix)
      ? "only the class traefik reads it: use that class, or remove it"
      : problemOf(key);
    if (problem !== undefined) return { key, problem };
  }
  return undefined;
}

/** The class as Traefik reads it: the field, or else the older annotation. */
export function ingressClassOf({ metadata, spec }: Ingress): string | undefined {
  return spec?.ingressClassName ?? metadata?.annotations?.["kubernetes.io/ingress.class"];
}

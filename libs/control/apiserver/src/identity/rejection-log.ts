// Logs why credentials were rejected, because the client sees only 401. Of a token, only its issuer is logged.
import {
  type Authentication,
  type Authenticator,
  bearerToken,
  type Credentials,
  invalidTokenText,
  issuerOf,
} from "@triarch/auth";
import type { Clock } from "@triarch/base";
import type { Logger } from "@triarch/telemetry";

/** Anyone can cause a rejection. In each window, a kind gets this many distinct lines, and the rest is omitted. */
const linesPerKindMax = 5;
const windowMs = 60_000;
const fieldLengthMax = 200;

const messages = {
  certificate:
    "rejected a client certificate that has expired or is not from the cluster's CA; check the clocks, or issue a new kubeconfig",
  oidc: "rejected an OIDC token; log in again, or compare its claims with the OIDC settings",
  invalid: "rejected a token that is not valid in this cluster; create a new one",
  unknown: "rejected an unknown token; create a new one, or configure its issuer with exactly that URL",
} as const;

type Kind = keyof typeof messages;

export function loggingRejections(
  authenticator: Authenticator,
  { clock, logger }: { readonly clock: Clock; readonly logger: Logger },
): Authenticator {
  const windows = new Map<Kind, { readonly endMs: number; readonly lines: Set<string> }>();

  function log(token: string | undefined, why = invalidTokenText): void {
    const kind = token === undefined ? "certificate" : kindOf(why);
    const nowMs = clock.monotonicMs();
    let window = windows.get(kind);
    if (window === undefined || nowMs >= window.endMs) window = { endMs: nowMs + windowMs, lines: new Set() };
    windows.set(kind, window);
    if (window.lines.size >= linesPerKindMax) return;
    const fields = token === undefined ? {} : { issuer: printable(issuerOf(token)), reason: printable(why) };
    const line = JSON.stringify(fields);
    if (!window.lines.has(line)) logger.warn(fields, messages[kind]);
    window.lines.add(line);
  }

  function noted(result: Authentication, { authorization = "" }: Credentials): Authentication {
    if (result.kind === "refused") log(bearerToken(authorization), result.why);
    return result;
  }

  return {
    authenticate(credentials) {
      const result = authenticator.authenticate(credentials);
      return result instanceof Promise
        ? result.then((settled) => noted(settled, credentials))
        : noted(result, credentials);
    },
    async authenticateToken(token, audiences) {
      const result = await authenticator.authenticateToken(token, audiences);
      if (result.kind === "refused") log(token, result.why);
      return result;
    },
  };
}

function kindOf(why: string): Kind {
  if (why === invalidTokenText) return "unknown";
  return why.startsWith(`[${invalidTokenText}, oidc:`) ? "oidc" : "invalid";
}

/** An unverified claim can have any type and content. */
function printable(value: unknown): string | undefined {
  return typeof value === "string" ? value.slice(0, fieldLengthMax).replaceAll(/[^ -~]/g, "?") : undefined;
}

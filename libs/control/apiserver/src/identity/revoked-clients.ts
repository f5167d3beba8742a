// Ends the access of expired and revoked client certificates and of removed hosts, also on the connections that they have open.
import { failure, objectAt, StatusError, textAt } from "@triarch/apimachinery";
import { followResource, type ResourceFollower, type ResourceStore } from "@triarch/api-storage";
import { type Authenticator, hostOfCertificate, isCertificateRevoked } from "@triarch/auth";
import type { Clock } from "@triarch/base";
import type { ClientGuard } from "@triarch/pki";
import type { Platform } from "@triarch/platform";
import type { Logger } from "@triarch/telemetry";
import { boundResource, readFresh } from "./bound-objects.ts";
import { readHostRecord } from "./removed-hosts.ts";

const retryMs = 1_000;

/** An expired certificate counts as it would on a new connection. The guard closes the connection at its next poll. */
export function distrustingExpired(authenticator: Authenticator, clock: Clock): Authenticator {
  return {
    ...authenticator,
    authenticate: (credentials) => {
      const { certificate } = credentials;
      const isExpired = typeof certificate === "object" && clock.nowMs() >= (certificate.notAfterMs ?? Infinity);
      return authenticator.authenticate(isExpired ? { ...credentials, certificate: "untrusted" } : credentials);
    },
  };
}

export function rejectingRevoked(authenticator: Authenticator, guard: ClientGuard | undefined): Authenticator {
  if (guard === undefined) return authenticator;
  return {
    ...authenticator,
    authenticate: (credentials) => {
      const { certificate } = credentials;
      if (typeof certificate !== "object" || !guard.isRevoked(certificate))
        return authenticator.authenticate(credentials);
      return Promise.reject(new StatusError(failure(401, "Unauthorized", "the client certificate has been revoked")));
    },
  };
}

export interface RemovalOptions {
  readonly store: ResourceStore;
  readonly guard: ClientGuard;
  readonly logger: Logger;
  readonly signal: AbortSignal;
}

/** When a host's Node is deleted, closes the host's connections. */
export function followHostRemovals(platform: Platform, options: RemovalOptions): ResourceFollower {
  const attempt = (name: string): void => {
    endAccess(options, name).catch((error: unknown) => {
      if (options.signal.aborted) return;
      options.logger.warn({ node: name, error }, "cannot end the access of a removed host; retrying");
      platform.timers.after(retryMs, () => attempt(name)).unref();
    });
  };
  return followResource(
    options.store,
    boundResource("Node"),
    ({ type, object }) => {
      if (type === "DELETED") attempt(object.name);
    },
    { platform },
  );
}

async function endAccess({ store, guard }: RemovalOptions, name: string): Promise<void> {
  const record = await readHostRecord(store, name);
  const successor = await readFresh(store, boundResource("Node"), "", name);
  const nodeUid = successor && textAt(objectAt(successor, "metadata"), "uid");
  for (const { certificate, close } of guard.connections()) {
    const host = hostOfCertificate(certificate);
    if (host?.name === name && isCertificateRevoked(host, record, nodeUid)) close();
  }
}

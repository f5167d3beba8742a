// A cluster that has moved here keeps its CA, so the old machines' certificates still verify. Their serial numbers are
// unknown, and a new host has an old node's name, so only their dates tell them apart.
import { failure, StatusError } from "@triarch/apimachinery";
import { type Authenticator, isComponent } from "@triarch/auth";

/** @param sinceMs undefined accepts all */
export function rejectingFormerComponents(authenticator: Authenticator, sinceMs: number | undefined): Authenticator {
  if (sinceMs === undefined) return authenticator;
  const message =
    "the component's certificate is older than the setting component-certificates-since; stop the old cluster's machine, or on a host of this cluster run `triarch certs rotate`";
  return {
    ...authenticator,
    authenticate: (credentials) => {
      const { certificate } = credentials;
      if (typeof certificate !== "object" || (certificate.notBeforeMs ?? 0) >= sinceMs || !isComponent(certificate))
        return authenticator.authenticate(credentials);
      return Promise.reject(new StatusError(failure(401, "Unauthorized", message)));
    },
  };
}

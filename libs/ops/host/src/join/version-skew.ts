// A server rejects a host that is more than one minor version behind it. That ends the exchange between their supervisors,
// and nothing else: the store, the API, the pods and the renewal of certificates do not depend on it.
import { isVersion, skewProblem } from "@triarch/plans";
import { HttpFailure } from "@triarch/supervisor";

interface VersionedHost {
  readonly name: string;
  readonly version?: unknown;
}

/** Not 401 or 403, which a caller takes for its removal or for a foreign CA. @throws HttpFailure 409 */
export function requireWithinSkew(host: VersionedHost, newer: string): void {
  const problem = skewProblem(host, newer);
  if (problem !== undefined) throw new HttpFailure(409, problem.message, problem.remedy, "unsupported");
}

/**
 * A request without a version passes: those of 0.3.0 to 0.6.0 are alike. The first call to a peer then shows the version.
 * @throws HttpFailure 409 if either side is too far behind the other
 */
export function requireJoinableVersion(joining: VersionedHost, server: { name: string; version: string }): void {
  const problem = skewProblem(joining, server.version);
  if (problem !== undefined)
    throw new HttpFailure(409, problem.message, `install ${server.version} on it, and join again`, "unsupported");
  const reverse = isVersion(joining.version) ? skewProblem(server, joining.version) : undefined;
  if (reverse === undefined) return;
  const remedy = `install ${server.version} on ${joining.name}, or upgrade the cluster first`;
  throw new HttpFailure(409, reverse.message, remedy, "unsupported");
}

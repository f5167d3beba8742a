// `--join` with a token on an agent that is already installed. It may have been removed, or a restore may have dropped
// its record; or it is a member whose command line or configuration still has the token of its first join.
import { serverClient } from "@triarch/cluster-api";
import { ApiError, resourceRefs } from "@triarch/client";
import { hasFailed, messageOf, OperationError } from "@triarch/reporting";
import { HttpFailure } from "@triarch/supervisor";
import type { Logger } from "@triarch/telemetry";
import type { HostOptions } from "../../installed/host-options.ts";
import type { InstalledHost } from "../../installed/installed-host.ts";

/**
 * A member starts whatever its token is, and so does a host that reaches no server.
 * @throws OperationError the reason why the join was refused, if the cluster says that the host needs it
 */
export async function registerAgain(host: InstalledHost, options: HostOptions, logger: Logger): Promise<void> {
  try {
    const token = await options.readToken();
    if (token === undefined) return;
    const address = host.spec.addressHistory?.requested ?? host.spec.address;
    await host.call("join", { role: "agent", address, token: token.bootstrap.token });
    host.mustConfirm = true;
  } catch (error) {
    if (!hasFailed(error, "unavailable") && (await isSecretRejected(host))) {
      // An agent that a restore by 0.5.0 left with a Node and without a record still works, and a restart must not end that.
      const isRemoved = await isCertificateRejected(host);
      if (isRemoved) await (await import("../../installed/removed-pods.ts")).stopRemovedPods(host, logger);
      if (isRemoved || options.hasTokenFlag === true) throw error;
    }
    const remedy = error instanceof OperationError ? error.remedy : undefined;
    logger.warn({ error, remedy }, `continuing with the stored credentials: ${messageOf(error)}`);
  }
}

/** A server of any version authenticates this request before it finds that there is nothing to sign. */
function isSecretRejected(host: InstalledHost): Promise<boolean> {
  return host.call("sign", { csrs: [] }).then(
    () => false,
    (error: unknown) => error instanceof HttpFailure && error.statusCode === 401,
  );
}

async function isCertificateRejected({ platform, topology, spec: { name } }: InstalledHost): Promise<boolean> {
  for (const server of topology.urls.api.keys()) {
    try {
      const kube = serverClient(platform, topology, { identity: `${name}-kubelet`, server, timeoutMs: 2_000 });
      await kube.get(resourceRefs.nodes, { name });
      return false;
    } catch (error) {
      if (error instanceof ApiError && error.code === 401) return true;
    }
  }
  return false;
}

// POST /v1/files for an agent: it gets the current file of private-registry, and no other.
import type { IncomingMessage } from "node:http";
import { hostOfCertificate, isCertificateRevoked } from "@triarch/auth";
import { HostRegistry } from "@triarch/cluster-api";
import { isPackedRegistryFile } from "@triarch/host-files";
import { settingsTargetOf } from "@triarch/plans";
import { HttpFailure } from "@triarch/supervisor";
import type { PortRoutesOptions } from "./port-routes.ts";
import { callerOf } from "./supervisor-port.ts";

/** Its membership is read now, and a failure to read it is a rejection. @throws HttpFailure */
export async function requireFileOfAgent(
  request: IncomingMessage,
  digest: string,
  { host, supervised }: PortRoutesOptions,
): Promise<void> {
  const caller = callerOf(request);
  const agent = caller && hostOfCertificate(caller);
  const { objects, files } = supervised();
  const target = agent && objects?.rollout && settingsTargetOf(objects.rollout, { name: agent.name, role: "agent" });
  const content = target?.values["private-registry"] === digest ? await files.read(digest) : undefined;
  // A writer of the Cluster object could have named the digest of another setting's file.
  if (agent === undefined || content === undefined || !(await isPackedRegistryFile(content)))
    throw new HttpFailure(
      403,
      "files other than private-registry need a client certificate in the group system:masters",
    );
  const registry = HostRegistry.of(host.platform, host.topology);
  const [record, node] = await Promise.all([registry.get(agent.name), registry.node(agent.name)]);
  if (record?.role !== "agent" || isCertificateRevoked(agent, record, node?.metadata?.uid))
    throw new HttpFailure(401, `${agent.name} is not an agent of the cluster`);
}

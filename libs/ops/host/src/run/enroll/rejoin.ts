// `--rejoin`: prepares a server to join as a new, empty member, after a restore, a recovery or its removal. Its own CA
// keys let it in. If the cluster has other CAs by now, a token gets it those.
import { basename, join } from "node:path";
import { discardEnrolledKeys, type JoinRequest, type JoinResponse, type JoinToken } from "@triarch/cluster-api";
import {
  keyringName,
  noMemberState,
  parseKeyring,
  readKeyring,
  writeKeyring,
  type HostSpec,
} from "@triarch/host-files";
import {
  emptyKeyring,
  isEmptyKeyring,
  otherCasObstacle,
  typedSettings,
  withSecretsKeys,
  type ServerEndpoint,
} from "@triarch/plans";
import { messageOf, OperationError } from "@triarch/reporting";
import { readOptionalFile, writePrivateFile } from "@triarch/pki";
import { callServer, contactTimeoutMs, discoverCa, firstAvailable, whenAvailable } from "../../join/join-client.ts";
import { serverWithOtherCas } from "../../peers/other-cas.ts";
import type { HostOptions } from "../../installed/host-options.ts";
import type { InstalledHost } from "../../installed/installed-host.ts";
import type { HostContext } from "../run-host.ts";

/** @throws OperationError "wrongCluster" | "unavailable", or the reason why a token that is needed was rejected */
export async function prepareRejoin(host: InstalledHost, options: HostOptions, context: HostContext): Promise<void> {
  const { spec, paths, joinUrl } = host;
  const patience = { ...context, timeoutMs: contactTimeoutMs };
  const apiUrls = [...new Set([joinUrl ?? [], spec.servers.map(({ apiUrl }) => apiUrl)].flat())];
  const caPem = await host.platform.files.readFile(join(paths.pki, "ca.crt"), "utf8");
  const otherCasAt = await serverWithOtherCas(host.platform, joinUrl === undefined ? apiUrls : [joinUrl], caPem);
  let admission: JoinResponse | undefined;
  try {
    const token = await options.readToken();
    if (token !== undefined)
      admission = await whenAvailable(host.platform, patience, () =>
        firstAvailable(apiUrls, (url) => requestJoin(host, url, token)),
      );
  } catch (error) {
    // A configuration file may still name the token of the first join.
    if (otherCasAt !== undefined || context.signal.aborted) throw error;
    context.logger.warn({ error }, `continuing without the token: ${messageOf(error)}`);
  }
  if (admission !== undefined && !isListed(spec, admission.servers)) return takeKeys(host, admission, context);
  if (otherCasAt !== undefined) {
    const { code, message, remedy } = otherCasObstacle(spec.name, otherCasAt);
    const removal = `run \`triarch member remove ${spec.name}\` there, and repeat this command`;
    throw new OperationError(code, message, { remedy: admission === undefined ? remedy : removal });
  }
  // This list has no learners, and may be seconds old. Where it proves nothing, the reconciler reads the members.
  const servers = await whenAvailable(host.platform, patience, () => host.fetchServers());
  if (isListed(spec, servers)) return host.update({ mayRejoin: true });
  if (spec.learner !== true) await discardEnrolledKeys(host.platform, paths.root);
  await host.update(spec.learner === true ? { mayRejoin: true, servers } : withoutMember(spec, servers));
}

function isListed({ name }: HostSpec, servers: readonly ServerEndpoint[]): boolean {
  return servers.some((server) => server.name === name);
}

function withoutMember({ settings }: HostSpec, servers: readonly ServerEndpoint[]): Partial<HostSpec> {
  const staysLearner = typedSettings(settings).standby || undefined;
  return { ...noMemberState, staysLearner, servers, store: undefined, joining: undefined };
}

async function requestJoin(host: InstalledHost, apiUrl: string, token: JoinToken): Promise<JoinResponse> {
  const { paths, spec } = host;
  const { role, name, address, settings } = spec;
  const server = { apiUrl, caPem: await discoverCa(apiUrl, token.caPin, { platform: host.platform, isJoin: true }) };
  // The first server has no secret yet. It is stored before the request, so that the request can be repeated.
  const secret =
    (await readOptionalFile(paths.secret, { platform: host.platform })) ??
    host.platform.random.bytes(32).toString("hex");
  await writePrivateFile(paths.secret, secret, { platform: host.platform });
  const apiNames = typedSettings(settings).tlsSan;
  const request: JoinRequest = {
    role,
    name,
    address,
    apiNames,
    secret,
    version: host.platform.version,
    keyringVersion: 1,
    token: token.bootstrap.token,
  };
  const response = await callServer<JoinResponse>(server, "join", { body: request, platform: host.platform });
  if ([spec.clusterId, spec.incarnation?.clusterId].includes(response.clusterId)) return response;
  await callServer(server, "abort", { body: { name, secret }, platform: host.platform }).catch(() => undefined); // The reservation also expires.
  throw new OperationError("wrongCluster", `${apiUrl} belongs to another cluster than ${name}`, {
    remedy: `to move there, erase this server and its volumes with \`triarch down --data-dir ${paths.root} --delete-data --delete-volumes\`, and join without --rejoin`,
  });
}

/** It may be interrupted and repeated. The revocations and the keys of Secrets that this server knows are kept. */
async function takeKeys(host: InstalledHost, admission: JoinResponse, { logger }: HostContext): Promise<void> {
  const { pki } = host.paths;
  const { [keyringName]: content, ...files } = admission.pki;
  const received = content === undefined ? emptyKeyring : parseKeyring(content, "the cluster's keyring");
  const keyring = withSecretsKeys(received, (await readKeyring(pki, { platform: host.platform })).secrets.keys);
  const kept = `${pki}.before-rejoin-${new Date(host.platform.clock.nowMs()).toISOString().replaceAll(/[:.]/g, "-")}`;
  await host.platform.files.cp(pki, kept, { recursive: true, dereference: true });
  await discardEnrolledKeys(host.platform, host.paths.root);
  // First, so that the old member never starts with the new keys.
  const { servers, incarnation } = admission;
  await host.update({ ...withoutMember(host.spec, servers), incarnation, formerServers: [] });
  await (isEmptyKeyring(keyring)
    ? host.platform.files.rm(join(pki, keyringName), { force: true })
    : writeKeyring(pki, keyring, { platform: host.platform }));
  for (const [name, file] of Object.entries(files))
    await writePrivateFile(join(pki, basename(name)), file, { platform: host.platform });
  host.mustConfirm = true;
  logger.info({ directory: kept }, `received the cluster's keys; the previous ones are kept in ${kept}`);
}

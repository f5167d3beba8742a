// Access from another machine. A server's supervisor trades an administrator's client certificate for a short-lived one
// of the etcd CA. Its key exists only in this process.
import { seededRng } from "@triarch/base";
import { createKubeClient, loadKubeconfig, type ClusterAccess } from "@triarch/client";
import { serverCommonName, type ClientTls } from "@triarch/host-files";
import type { SecretsKeys } from "@triarch/plans";
import { messageOf, OperationError } from "@triarch/reporting";
import { createCsr } from "@triarch/pki";
import type { Platform } from "@triarch/platform";
import { HttpFailure, requestJson } from "@triarch/supervisor";
import type { ClusterConnection } from "./admin-access.ts";

/** The response of POST /v1/access, whose request is `{ csrPem }`. */
export interface AccessGrant extends Pick<
  ClusterConnection,
  "clusterId" | "runtime" | "servers" | "settings" | "snapshotsDir"
> {
  readonly etcdCaPem: string;
  readonly certificatePem: string;
  /** For POST /v1/files. */
  readonly encryptionDigest: string | undefined;
}

const requestTimeoutMs = 4_000;
const kubeconfigRemedy = "`triarch kubeconfig` on a server prints an administrator's kubeconfig";

/** Needs one server's supervisor, and no quorum. */
export async function openRemoteCluster(platform: Platform, kubeconfig: string): Promise<ClusterConnection> {
  const access = await loadKubeconfig(kubeconfig, { platform }).catch((cause: unknown) => {
    throw new OperationError("unreadable", `cannot use ${kubeconfig}: ${messageOf(cause)}`, {
      remedy: kubeconfigRemedy,
      cause,
    });
  });
  const tls = certificateOf(access, kubeconfig);
  const { csrPem, keyPem } = await createCsr({ commonName: "triarch-admin" });
  const { url, grant } = await requestGrant(platform, access.servers, tls, csrPem);
  const { etcdCaPem, certificatePem, encryptionDigest: digest, ...described } = grant;
  // The kubeconfig may be older than the current servers, or name only a load balancer.
  const servers = [...new Set([...access.servers, ...grant.servers.map(({ apiUrl }) => apiUrl)])];
  let etcdTls = { caPem: etcdCaPem, certificatePem, keyPem };
  return {
    ...described,
    platform: platform,
    target: { dataDir: ".", kubeconfig },
    directory: undefined,
    get etcdTls() {
      return etcdTls;
    },
    renewEtcdTls: async () => {
      const { grant: renewed } = await requestGrant(platform, servers, tls, csrPem);
      etcdTls = { caPem: renewed.etcdCaPem, certificatePem: renewed.certificatePem, keyPem };
    },
    adminTls: async () => tls,
    readEncryptionFile: async () => {
      if (digest === undefined) return undefined;
      return Buffer.from(
        (await post<{ content: string }>(platform, `${url}/v1/files`, tls, { digest })).content,
        "base64",
      );
    },
    readSecretsKeys: () =>
      post<SecretsKeys>(platform, `${url}/v1/secrets-keys`, tls, {}).catch((error: unknown) => {
        if (!(error instanceof HttpFailure && error.statusCode === 404)) throw error;
        return { keys: [] }; // That server's version has none.
      }),
    connect: async (userAgent, timeoutMs = 10_000) =>
      createKubeClient(
        {
          access: { ...access, servers },
          clock: platform.clock,
          rng: seededRng(platform.process.pid),
          userAgent,
          requestTimeoutMs: timeoutMs,
        },
        { platform },
      ),
  };
}

function certificateOf({ caPem, clientCertificatePem, clientKeyPem }: ClusterAccess, file: string): ClientTls {
  if (caPem !== undefined && clientCertificatePem !== undefined && clientKeyPem !== undefined)
    return { caPem, certificatePem: clientCertificatePem, keyPem: clientKeyPem };
  throw new OperationError(
    "missingCredentials",
    `${file} lacks a client certificate or the cluster's CA; a token is not enough`,
    { remedy: kubeconfigRemedy },
  );
}

async function requestGrant(platform: Platform, apiUrls: readonly string[], tls: ClientTls, csrPem: string) {
  const failures: string[] = [];
  let lacksRoute = false;
  for (const apiUrl of apiUrls) {
    const { hostname, port } = new URL(apiUrl);
    const url = `https://${hostname}:${Number(port || 443) + 1}`;
    try {
      return { url, grant: await post<AccessGrant>(platform, `${url}/v1/access`, tls, { csrPem }) };
    } catch (cause) {
      const statusCode = cause instanceof HttpFailure ? cause.statusCode : undefined;
      if (statusCode === 401 || statusCode === 403)
        throw new OperationError("rejected", `${url}: ${messageOf(cause)}`, { remedy: kubeconfigRemedy, cause });
      lacksRoute ||= statusCode === 404;
      failures.push(`${url}: ${messageOf(cause)}`);
    }
  }
  if (lacksRoute) {
    throw new OperationError("unsupported", "this cluster has no remote administration: it is a local cluster", {
      remedy: "run the command on the cluster's machine with --data-dir",
    });
  }
  throw new OperationError("unavailable", `no server's supervisor responds: ${failures.join("; ")}`, {
    remedy:
      "check that a server runs, and that the port after its API port is open to this machine; if the servers are lost, see docs/guides/recovery-runbook.md",
  });
}

/** A server is identified by its common name, because kubelets have serving certificates from the same CA. */
function post<T>(
  platform: Platform,
  url: string,
  { caPem: ca, certificatePem: cert, keyPem: key }: ClientTls,
  body: object,
): Promise<T> {
  return requestJson<T>(
    url,
    {
      ca,
      cert,
      key,
      body,
      timeoutMs: requestTimeoutMs,
      checkServerIdentity: (_host, { subject }) =>
        subject.CN === serverCommonName ? undefined : new Error("it is not a server"),
    },
    { platform },
  );
}

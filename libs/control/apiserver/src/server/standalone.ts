// A standalone API server on a one-member store, for testing operators and clients.
import { join } from "node:path";
import type { StaticToken } from "@triarch/auth";
import { ensureCa, ensureCertificate, ensureSigningKey } from "@triarch/pki";
import type { Platform, WithPlatform } from "@triarch/platform";
import { frontProxyName } from "../aggregation/front-proxy.ts";
import type { ServerOptions } from "./server.ts";
import type { StoreThreadOptions } from "./store-worker.ts";

export interface StandaloneOptions {
  readonly dataDir: string;
  /** The port on 127.0.0.1; 0 selects a free one. */
  readonly port: number;
  /** A bearer token that authenticates as `admin` in `system:masters`. */
  readonly token: string | undefined;
  /** True serves TLS with a CA in `dataDir/pki`, which also signs an admin certificate. False serves plain HTTP. */
  readonly secure: boolean;
  readonly serviceCidr: string;
  /** The minimum history kept for watches and paginated lists. Default: the same as on a server. */
  readonly historyMs?: number | undefined;
  readonly logLevels: string;
}

const host = "127.0.0.1";
const validityDays = 365;
const caValidityDays = 3_650;

/** Returns the paths of the files that clients of a secure standalone server need. */
export function standaloneFiles(dataDir: string): {
  readonly ca: string;
  readonly adminCert: string;
  readonly adminKey: string;
} {
  const file = (name: string): string => join(dataDir, "pki", name);
  return { ca: file("ca.crt"), adminCert: file("admin.crt"), adminKey: file("admin.key") };
}

export async function standaloneServer(options: StandaloneOptions, { platform }: WithPlatform): Promise<ServerOptions> {
  const { dataDir, port, token, secure, serviceCidr, historyMs, logLevels } = options;
  return {
    ...singleMember(dataDir),
    listen: [{ host, port }],
    ...(secure ? await ownCertificates(platform, dataDir) : { tls: undefined }),
    advertise: undefined,
    tokens: token === undefined ? [] : [adminToken(token)],
    serviceAccountKeyPem: await ensureSigningKey(join(dataDir, "pki"), "sa", { platform }),
    furnishesNamespaces: true,
    kubeletClient: undefined,
    serviceCidr,
    ...(historyMs === undefined ? {} : { tuning: { autoCompaction: { mode: "periodic", retentionMs: historyMs } } }),
    logLevels,
  };
}

/** A store with one member. */
export function singleMember(dataDir: string): Omit<StoreThreadOptions, "logLevels"> {
  return {
    name: "standalone",
    dataDir,
    clusterToken: "standalone",
    initialCluster: [{ name: "standalone", peerUrl: `http://${host}:2380`, clientUrl: undefined }],
    // A single member has no peers, so nothing dials this port.
    peer: { listen: { host, port: 0 }, tls: undefined },
    etcd: undefined,
  };
}

export function adminToken(token: string): StaticToken {
  return { token, user: { name: "admin", uid: "admin", groups: ["system:masters"] } };
}

async function ownCertificates(
  platform: Platform,
  dataDir: string,
): Promise<Pick<ServerOptions, "tls" | "frontProxy">> {
  const folder = join(dataDir, "pki");
  const nowMs = platform.clock.nowMs();
  const ca = await ensureCa(
    folder,
    "ca",
    { commonName: "triarch standalone", nowMs, validityDays: caValidityDays },
    { platform },
  );
  const serving = await ensureCertificate(
    folder,
    "apiserver",
    ca,
    {
      commonName: "kube-apiserver",
      dnsNames: ["localhost", "kubernetes", "kubernetes.default", "kubernetes.default.svc"],
      ipAddresses: [host],
      usages: ["server"],
      nowMs,
      validityDays,
    },
    { platform },
  );
  await ensureCertificate(
    folder,
    "admin",
    ca,
    {
      commonName: "kubernetes-admin",
      organizations: ["system:masters"],
      usages: ["client"],
      nowMs,
      validityDays,
    },
    { platform },
  );
  const frontCa = await ensureCa(
    folder,
    "front-proxy-ca",
    {
      commonName: "front-proxy-ca",
      nowMs,
      validityDays: caValidityDays,
    },
    { platform },
  );
  const front = await ensureCertificate(
    folder,
    "front-proxy-client",
    frontCa,
    {
      commonName: frontProxyName,
      usages: ["client"],
      nowMs,
      validityDays,
    },
    { platform },
  );
  return {
    tls: { certificatePem: serving.certificatePem, keyPem: serving.keyPem, clientCaPem: ca.certificatePem },
    frontProxy: { certificatePem: front.certificatePem, keyPem: front.keyPem, caPem: frontCa.certificatePem },
  };
}

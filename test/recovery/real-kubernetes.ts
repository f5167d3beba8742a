// A real etcd and kube-apiserver on loopback. The tests take them from conda-forge, and the restore benchmark from the PATH.
import { generateKeyPairSync } from "node:crypto";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { Agent, request } from "undici";
import { ensureCa, ensureCertificate, keyPairPaths, readKeyPair } from "@triarch/pki";
import { systemPlatform as platform } from "@triarch/platform";
import { condaPrograms, freePorts } from "@triarch/test-support";
import { must } from "../support/cluster.ts";
import { runProgram, startProgram } from "../support/command.ts";
import { until } from "../support/until.ts";

export interface RealPrograms extends Readonly<Record<"etcd" | "etcdctl" | "apiserver", string>> {
  /** From etcd 3.6 on, etcdctl cannot restore a snapshot. */
  readonly etcdutl?: string;
}

/** @returns undefined without micromamba */
export async function realPrograms(version: string): Promise<RealPrograms | undefined> {
  const [etcd, kubernetes] = [await condaPrograms("etcd"), await condaPrograms(`kubernetes-server=${version}`)];
  if (etcd === undefined || kubernetes === undefined) return undefined;
  return { etcd: join(etcd, "etcd"), etcdctl: join(etcd, "etcdctl"), apiserver: join(kubernetes, "kube-apiserver") };
}

/** Writes a folder in kubeadm's layout, with an administrator's certificate. */
export async function createPki(pki: string): Promise<void> {
  const validity = { nowMs: Date.now(), validityDays: 400 };
  const ca = await ensureCa(pki, "ca", { commonName: "kubernetes", ...validity }, { platform });
  await ensureCertificate(
    pki,
    "apiserver",
    ca,
    {
      commonName: "kube-apiserver",
      ipAddresses: ["127.0.0.1"],
      usages: ["server"],
      ...validity,
    },
    { platform },
  );
  await ensureCertificate(
    pki,
    "admin",
    ca,
    {
      commonName: "admin",
      organizations: ["system:masters"],
      usages: ["client"],
      ...validity,
    },
    { platform },
  );
  await writeFile(
    join(pki, "sa.key"),
    generateKeyPairSync("rsa", { modulusLength: 2048 }).privateKey.export({ type: "pkcs1", format: "pem" }),
  );
}

/** Sends a request with the admin certificate in `pki`. @returns the body. @throws Error unless it succeeds */
export async function callApi(
  { url, pki }: { url: string; pki: string },
  method: string,
  path: string,
  body?: object,
): Promise<string> {
  const [ca, admin] = [
    await readKeyPair(keyPairPaths(pki, "ca"), { platform }),
    await readKeyPair(keyPairPaths(pki, "admin"), { platform }),
  ];
  const dispatcher = new Agent({
    connect: { ca: ca?.certificatePem, cert: admin?.certificatePem, key: admin?.keyPem },
  });
  try {
    const headers = { "content-type": method === "PATCH" ? "application/merge-patch+json" : "application/json" };
    const response = await request(url + path, {
      method,
      headers,
      dispatcher,
      body: body ? JSON.stringify(body) : null,
      signal: AbortSignal.timeout(60_000),
    });
    const text = await response.body.text();
    if (response.statusCode >= 300) throw new Error(`${method} ${path}: ${text}`);
    return text;
  } finally {
    await dispatcher.destroy();
  }
}

/** Starts both, from a snapshot if one is given, and waits for /readyz. */
export async function startKubernetes(
  programs: RealPrograms,
  {
    dataDir,
    pki,
    snapshot,
    flags = [],
  }: { dataDir: string; pki: string; snapshot?: string; flags?: readonly string[] },
) {
  const [apiPort, clientPort, peerPort] = await freePorts(3);
  const [client, peer, url] = [
    `http://127.0.0.1:${clientPort}`,
    `http://127.0.0.1:${peerPort}`,
    `https://127.0.0.1:${apiPort}`,
  ];
  const etcdctl = async (...args: string[]) =>
    must("etcdctl", await runProgram(programs.etcdctl, [`--endpoints=${client}`, ...args]));
  const member = [
    `--data-dir=${dataDir}`,
    `--initial-cluster=default=${peer}`,
    `--initial-advertise-peer-urls=${peer}`,
  ];
  if (snapshot !== undefined) {
    const restore = ["snapshot", "restore", snapshot, ...member];
    must("the restore", await runProgram(programs.etcdutl ?? programs.etcdctl, restore, { timeoutMs: 600_000 }));
  }
  await using cleanup = new AsyncDisposableStack();
  const start = (file: string, args: string[]) =>
    cleanup.adopt(startProgram(file, args), async (program) => {
      program.signal("SIGKILL");
      await program.ended(30_000);
    });
  const etcd = start(programs.etcd, [
    ...member,
    `--listen-peer-urls=${peer}`,
    `--listen-client-urls=${client}`,
    `--advertise-client-urls=${client}`,
  ]);
  await etcd.waitForOutput("ready to serve client requests", 60_000);
  const apiserver = start(programs.apiserver, [
    `--etcd-servers=${client}`,
    `--secure-port=${apiPort}`,
    "--bind-address=127.0.0.1",
    "--advertise-address=127.0.0.1",
    "--endpoint-reconciler-type=none",
    "--authorization-mode=RBAC",
    "--service-cluster-ip-range=10.43.0.0/16",
    "--service-account-issuer=https://kubernetes.default.svc.cluster.local",
    `--service-account-key-file=${pki}/sa.key`,
    `--service-account-signing-key-file=${pki}/sa.key`,
    `--client-ca-file=${pki}/ca.crt`,
    `--tls-cert-file=${pki}/apiserver.crt`,
    `--tls-private-key-file=${pki}/apiserver.key`,
    ...flags,
  ]);
  await apiserver.waitForOutput("Serving securely", 120_000);
  await until("kube-apiserver", 120_000, () => callApi({ url, pki }, "GET", "/readyz"));
  const running = cleanup.move();
  return { url, pki, etcdctl, [Symbol.asyncDispose]: () => running.disposeAsync() };
}

// A release's own kube-apiserver on a real etcd, on loopback, with its default feature gates and admission plugins.
// No controller, scheduler or kubelet runs beside it.
import { randomBytes } from "node:crypto";
import { mkdtempDisposable, readFile, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { freePorts } from "@triarch/test-support";
import { callApi, createPki } from "../../../test/recovery/real-kubernetes.ts";
import { startProgram } from "../../../test/support/command.ts";
import { until } from "../../../test/support/until.ts";
import { buildRelease } from "./programs.ts";

/** An unoptimized server on a busy machine needs minutes. */
const startTimeoutMs = 600_000;
const exitTimeoutMs = 30_000;

export interface ReferenceServer extends AsyncDisposable {
  readonly url: string;
  /** The bearer token of the user `admin` in `system:masters`. */
  readonly token: string;
  /** As PEM. */
  readonly caCertificate: string;
  /** Stops both programs and removes their data. */
  close(): Promise<void>;
}

export interface ReferenceServerOptions {
  /** Further flags of kube-apiserver. */
  readonly flags?: readonly string[];
}

/** Builds the release if necessary, and resolves once /readyz succeeds. */
export async function startReferenceServer(
  version: string,
  { flags = [] }: ReferenceServerOptions = {},
): Promise<ReferenceServer> {
  const programs = await buildRelease(version);
  await using cleanup = new AsyncDisposableStack();
  const folder = cleanup.use(await mkdtempDisposable(join(tmpdir(), "triarch-reference-"))).path;
  const start = (file: string, args: readonly string[]) =>
    cleanup.adopt(startProgram(file, args), async (program) => {
      program.signal("SIGKILL");
      await program.ended(exitTimeoutMs);
    });

  const token = randomBytes(24).toString("hex");
  await createPki(folder);
  await writeFile(join(folder, "tokens.csv"), `${token},admin,admin,system:masters\n`, { mode: 0o600 });
  const [apiPort, clientPort, peerPort] = await freePorts(3);
  const etcdUrls = { client: `http://127.0.0.1:${clientPort}`, peer: `http://127.0.0.1:${peerPort}` };
  const url = `https://127.0.0.1:${apiPort}`;

  const etcd = start(programs.etcd, etcdFlags(folder, etcdUrls));
  await etcd.waitForOutput("ready to serve client requests", startTimeoutMs);
  const apiServer = start(programs.apiServer, [
    `--etcd-servers=${etcdUrls.client}`,
    `--secure-port=${apiPort}`,
    ...apiServerFlags(folder),
    ...flags,
  ]);
  await apiServer.waitForOutput("Serving securely", startTimeoutMs);
  await until(`kube-apiserver ${version}`, startTimeoutMs, () => callApi({ url, pki: folder }, "GET", "/readyz"));

  const caCertificate = await readFile(join(folder, "ca.crt"), "utf8");
  const running = cleanup.move();
  const close = (): Promise<void> => running.disposeAsync();
  return { url, token, caCertificate, close, [Symbol.asyncDispose]: close };
}

function etcdFlags(folder: string, { client, peer }: { client: string; peer: string }): string[] {
  return [
    `--data-dir=${folder}/etcd`,
    "--unsafe-no-fsync",
    `--initial-cluster=default=${peer}`,
    `--initial-advertise-peer-urls=${peer}`,
    `--listen-peer-urls=${peer}`,
    `--listen-client-urls=${client}`,
    `--advertise-client-urls=${client}`,
  ];
}

function apiServerFlags(folder: string): string[] {
  return [
    "--bind-address=127.0.0.1",
    "--advertise-address=127.0.0.1",
    // A loopback address is not valid in the endpoints of the `kubernetes` Service.
    "--endpoint-reconciler-type=none",
    "--authorization-mode=Node,RBAC",
    "--allow-privileged",
    "--service-cluster-ip-range=10.96.0.0/16",
    "--service-account-issuer=https://kubernetes.default.svc.cluster.local",
    `--service-account-key-file=${folder}/sa.key`,
    `--service-account-signing-key-file=${folder}/sa.key`,
    `--token-auth-file=${folder}/tokens.csv`,
    `--client-ca-file=${folder}/ca.crt`,
    `--tls-cert-file=${folder}/apiserver.crt`,
    `--tls-private-key-file=${folder}/apiserver.key`,
  ];
}

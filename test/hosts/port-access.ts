// Finds out which ports of a server serve the holder of some credentials.
import { once } from "node:events";
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import type { ClientTls } from "@triarch/host-files";
import { createCsr } from "@triarch/pki";
import { systemPlatform, type Platform } from "@triarch/platform";
import { HttpFailure, requestJson, type JsonRequest } from "@triarch/supervisor";

export interface Holder {
  /** Each is tried on every port. */
  readonly certificates?: readonly Pick<ClientTls, "certificatePem" | "keyPem">[];
  readonly token?: string;
  readonly host?: { readonly name: string; readonly secret: string };
}

export const ports = ["api", "etcd", "peers", "kubelet", "supervisor", "metrics"] as const;
export type Port = (typeof ports)[number];

const requests = {
  api: ":6443/api/v1/nodes",
  etcd: ":2379/readyz",
  kubelet: ":10250/pods",
  supervisor: ":6444/v1/peers",
  metrics: ":10259/metrics",
};
const peerHello = await readFile(join(import.meta.dirname, "../compatibility/fixtures/0.3.0/peer-hello.bin"));
const { csrPem } = await createCsr({ commonName: "x" });

/** @throws Error if a port is closed or fails, which would prove nothing */
export async function portsServing(
  address: string,
  { certificates = [], token, host }: Holder,
  tried: readonly Port[] = ports,
  platform = systemPlatform,
): Promise<Port[]> {
  const callers: JsonRequest[] = certificates.map(({ certificatePem: cert, keyPem: key }) => ({ cert, key }));
  if (token !== undefined) callers.push({ headers: { authorization: `Bearer ${token}` } });
  const serving: Port[] = [];
  for (const port of tried) {
    const body = port === "supervisor" ? {} : undefined;
    const attempts = callers.map((caller) =>
      port === "peers"
        ? greet(platform, address, caller)
        : request(address + requests[port], { ...caller, body }, platform),
    );
    if (port === "supervisor" && host !== undefined)
      attempts.push(
        request(`${address}:6444/v1/sign`, { body: { ...host, csrs: [csrPem, csrPem, csrPem] } }, platform),
      );
    if ((await Promise.all(attempts)).includes(true)) serving.push(port);
  }
  return serving;
}

/** The server is not verified, so that only its own decision counts. */
export function request(target: string, options: JsonRequest, platform = systemPlatform): Promise<boolean> {
  return requestJson(`https://${target}`, { ...options, rejectUnauthorized: false }, { platform }).then(
    () => true,
    requireRejection,
  );
}

/** A member responds to the greeting of any peer whose certificate it accepts. */
async function greet({ network }: Platform, host: string, { cert, key }: JsonRequest): Promise<boolean> {
  const socket = network.connectTls({ host, port: 2380, cert, key, rejectUnauthorized: false });
  socket.write(peerHello);
  const outcomes = [once(socket, "data").then(() => true), once(socket, "close").then(() => false)];
  return Promise.race(outcomes)
    .catch(requireRejection)
    .finally(() => socket.destroy());
}

function requireRejection(error: NodeJS.ErrnoException): false {
  if (
    error instanceof HttpFailure
      ? [401, 403].includes(error.statusCode)
      : /^ERR_SSL_|^ECONNRESET$|^EPIPE$/.test(error.code ?? "")
  )
    return false;
  throw error;
}

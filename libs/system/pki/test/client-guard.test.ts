// The guard's clock is ahead of OpenSSL's, so each handshake succeeds, as that of a resumed session does.
import { once } from "node:events";
import type { AddressInfo } from "node:net";
import { connect, createServer, type TLSSocket } from "node:tls";
import t, { type Test } from "tap";
import { ClientGuard, createCa, dayMs, hasExpired, issueCertificate } from "@triarch/pki";
import { systemPlatform } from "@triarch/platform";

const nowMs = Date.now();
const host = "127.0.0.1";
const authority = await createCa({ commonName: "ca", nowMs, validityDays: 10 });
const ca = authority.certificatePem;

async function issue(validityDays: number) {
  const request = { commonName: "a", ipAddresses: [host], usages: ["client", "server"], nowMs, validityDays } as const;
  const { certificatePem, keyPem } = await issueCertificate(authority, request);
  return { cert: certificatePem, key: keyPem, ca };
}

const [expiring, renewed] = [await issue(1), await issue(5)];

async function guardedPort(t: Test, mode: "close" | "keep") {
  const time = { nowMs };
  const platform = { ...systemPlatform, clock: { ...systemPlatform.clock, nowMs: () => time.nowMs } };
  const server = createServer({ ...renewed, requestCert: true, rejectUnauthorized: false });
  const guard = new ClientGuard({ revokedFile: undefined, caPem: () => ca, intervalMs: 5 }, { platform });
  guard.watch(server, mode);
  await once(server.listen(0, host), "listening");
  t.teardown(() => {
    guard.close();
    server.close();
  });
  async function accept(credentials: typeof renewed): Promise<TLSSocket> {
    const client = connect({ ...credentials, host, port: (server.address() as AddressInfo).port });
    client.on("error", () => client.destroy());
    const [socket] = (await once(server, "secureConnection")) as [TLSSocket];
    t.teardown(() => [socket, client].forEach((end) => end.destroy()));
    return socket;
  }
  return { time, accept };
}

for (const mode of ["close", "keep"] as const) {
  t.test(`${mode}: a connection ends at its certificate's expiry, and that of the renewed one stays`, async (t) => {
    const { time, accept } = await guardedPort(t, mode);
    const [old, current] = [await accept(expiring), await accept(renewed)];
    t.same([hasExpired(old, nowMs + dayMs / 2), hasExpired(old, nowMs + 2 * dayMs)], [false, true]);
    time.nowMs += 2 * dayMs;
    await once(old, "close");
    t.notOk(current.destroyed);
    const resumed = await accept(expiring);
    t.same([resumed.authorized, resumed.destroyed], [false, mode === "close"], "a new connection has no identity");
  });
}

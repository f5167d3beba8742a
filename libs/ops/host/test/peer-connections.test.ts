import { once } from "node:events";
import type { RequestListener } from "node:http";
import { createServer } from "node:https";
import type { AddressInfo } from "node:net";
import { setImmediate as nextTurn } from "node:timers/promises";
import t, { type Test } from "tap";
import { serverCommonName } from "@triarch/host-files";
import { createCa, issueCertificate } from "@triarch/pki";
import { systemPlatform } from "@triarch/platform";
import { pollPeer } from "../src/peers/peer-connections.ts";

const validity = { nowMs: Date.now(), validityDays: 1 };
const ca = await createCa({ commonName: "ca", ...validity });
const issue = async (commonName: string) => ({
  ...(await issueCertificate(ca, { commonName, usages: ["client", "server"], ...validity })),
  caPem: ca.certificatePem,
});
const admin = await issue("admin");

/** Each of its `faults` handles one request. */
async function startPeer(t: Test, commonName = serverCommonName) {
  const { certificatePem: cert, keyPem: key } = await issue(commonName);
  const state = { handshakes: 0, nowMs: 0, faults: [] as RequestListener[] };
  const server = createServer({ cert, key }, (request, response) => {
    const fault = state.faults.shift();
    if (fault === undefined) response.setHeader("content-type", "application/json").end("{}");
    else fault(request, response);
  });
  await once(server.on("secureConnection", () => state.handshakes++).listen(0, "127.0.0.1"), "listening");
  t.teardown(() => server.close().closeAllConnections());
  // The supervisor's port follows the API's.
  const apiUrl = `https://127.0.0.1:${(server.address() as AddressInfo).port - 1}`;
  const platform = { ...systemPlatform, clock: { ...systemPlatform.clock, monotonicMs: () => state.nowMs } };
  return { state, poll: (tls = admin) => pollPeer(platform, { apiUrl, tls }, "peers", {}).finally(nextTurn) };
}

t.test("a connection lasts until it is old, a request fails or the credentials change", async (t) => {
  const { state, poll } = await startPeer(t);
  for (let count = 0; count < 3; count++) await poll();
  t.equal(state.handshakes, 1);
  state.nowMs += 30_000;
  await poll();
  t.equal(state.handshakes, 2);
  state.faults.push((_request, response) => response.writeHead(403).end());
  await t.rejects(poll(), /HTTP 403/);
  await poll();
  t.equal(state.handshakes, 3);
  await poll(await issue("admin"));
  t.equal(state.handshakes, 4);
});

t.test("only a request that loses a kept connection is repeated", async (t) => {
  const { state, poll } = await startPeer(t);
  state.faults.push(({ socket }) => socket.destroy());
  await t.rejects(poll(), /cannot reach/);
  await poll();
  state.faults.push(({ socket }) => socket.destroy());
  await t.resolves(poll());
});

t.test("another host's certificate is rejected", async (t) => {
  const { poll } = await startPeer(t, "system:node:a1");
  await t.rejects(poll(), /it is not a server/);
});

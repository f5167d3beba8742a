import { once } from "node:events";
import { createServer } from "node:https";
import type { AddressInfo } from "node:net";
import t from "tap";
import { createCa, issueCertificate } from "@triarch/pki";
import { systemPlatform } from "@triarch/platform";
import { Poller, type PollResponse } from "../src/virtual-ip/polling.ts";

t.test("polls share one connection, whose server's identity is checked", async (t) => {
  const validity = { nowMs: Date.now(), validityDays: 1 };
  const ca = await createCa({ commonName: "ca", ...validity });
  const { certificatePem: cert, keyPem: key } = await issueCertificate(ca, {
    commonName: "server",
    usages: ["server"],
    ...validity,
  });
  let handshakes = 0;
  let isCut = false;
  const server = createServer({ cert, key }, ({ socket }, response) =>
    isCut ? response.write("o", () => socket.destroy()) : response.end("ok"),
  );
  server.on("secureConnection", () => handshakes++);
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.teardown(() => server.close().closeAllConnections());
  const pollerFor = (name: string) => {
    let result = Promise.withResolvers<PollResponse | undefined>();
    const poller = new Poller(systemPlatform, {
      url: `https://127.0.0.1:${(server.address() as AddressInfo).port}/`,
      streamType: "application/x-stream",
      checkServerIdentity: (_host, { subject }) => (subject.CN === name ? undefined : new Error("another name")),
      tls: async () => ({ ca: ca.certificatePem }),
      onResponse: (response) => result.resolve(response),
    });
    return () => {
      result = Promise.withResolvers();
      poller.poll();
      return result.promise;
    };
  };
  const poll = pollerFor("server");
  for (let i = 0; i < 12; i++) t.strictSame(await poll(), { statusCode: 200, body: "ok" });
  t.equal(handshakes, 1);
  t.equal(await pollerFor("kubelet")(), undefined);
  isCut = true;
  t.equal(await poll(), undefined, "a response that is cut off is a failure");
  isCut = false;
  t.match(await poll(), { statusCode: 200 });
});

import { once } from "node:events";
import { createServer } from "node:https";
import t from "tap";
import { findLivingServer } from "@triarch/cluster-api";
import { serverCommonName } from "@triarch/host-files";
import { createCa, issueCertificate } from "@triarch/pki";
import { systemPlatform as platform } from "@triarch/platform";

/** No other test uses this address, so the supervisor's port is closed. */
const host = "127.0.174.9";

t.test("a server that rejects anonymous requests still counts as running", async (t) => {
  const validity = { nowMs: Date.now(), validityDays: 1 };
  const ca = await createCa({ commonName: "ca", ...validity });
  const pair = await issueCertificate(ca, { commonName: serverCommonName, usages: ["server"], ...validity });
  let statusCode = 401;
  const server = createServer({ cert: pair.certificatePem, key: pair.keyPem }, (_, response) =>
    response.writeHead(statusCode).end(),
  );
  t.teardown(() => server.close());
  await once(server.listen(16_443, host), "listening");
  const apiUrl = `https://${host}:16443`;
  const find = () => findLivingServer({ apiUrls: [apiUrl], caPem: ca.certificatePem }, { platform });
  t.equal(await find(), apiUrl);
  statusCode = 503;
  t.equal(await find(), undefined);
});

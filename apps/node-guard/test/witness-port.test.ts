import { writeFileSync } from "node:fs";
import type { IncomingMessage } from "node:http";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import t from "tap";
import { createCa, issueCertificate, revokedFileBeside, serialNumberOf, type KeyPair } from "@triarch/pki";
import { systemPlatform } from "@triarch/platform";
import { createLogger } from "@triarch/telemetry";
import { decodeRequest } from "../src/wire.ts";
import { callWitness, serveWitness } from "../src/witness-port.ts";

t.test("only a node with a valid certificate is released, and only that node's guard can say so", async (t) => {
  const folder = t.testdir();
  const validity = { nowMs: Date.now(), validityDays: 1 };
  const [ca, otherCa] = [
    await createCa({ commonName: "ca", ...validity }),
    await createCa({ commonName: "other", ...validity }),
  ];
  const save = (name: string, content: string) => (writeFileSync(join(folder, name), content), join(folder, name));
  const issue = (issuer: KeyPair, commonName: string, organizations: string[]) =>
    issueCertificate(issuer, { commonName, organizations, usages: ["client", "server"], ...validity });
  const filesOf = ({ certificatePem, keyPem }: KeyPair) => {
    const serial = serialNumberOf(certificatePem);
    const [cert, key] = [save(`${serial}.crt`, certificatePem), save(`${serial}.key`, keyPem)];
    return {
      tlsCert: cert,
      tlsKey: key,
      clientCert: cert,
      clientKey: key,
      ca: save("ca.crt", ca.certificatePem),
      timeoutMs: 10_000,
    };
  };
  const node = await issue(ca, "system:node:n2", ["system:nodes"]);
  const callers = [await issue(ca, "tenant", []), await issue(otherCa, "system:node:n2", ["system:nodes"]), node].map(
    filesOf,
  );
  const own = filesOf(await issue(ca, "system:node:n1", []));
  const requests: unknown[] = [];
  const logger = createLogger({ component: "test", levels: "silent" }, { platform: systemPlatform });
  await using server = await serveWitness(
    systemPlatform,
    { ...own, host: "127.0.0.1", port: 0, logger },
    async (caller, request) => {
      requests.push([caller, request]);
      return { node: "n1", run: "b" };
    },
  );
  const witness = { node: "n1", address: "127.0.0.1", port: server.port, run: "a", since: 1 };
  const request = { kind: "release", run: "a", ids: ["x", "y"] } as const;
  const responses = [];
  for (const files of callers) responses.push(await callWitness(systemPlatform, files, { witness, request }));
  t.same([responses, requests], [[undefined, undefined, { node: "n1", run: "b" }], [["n2", request]]]);
  t.equal(
    await callWitness(systemPlatform, callers[2]!, { witness: { ...witness, node: "n3" }, request }),
    undefined,
    "another node at the address",
  );
  writeFileSync(revokedFileBeside(own.ca), serialNumberOf(node.certificatePem));
  let isServed = true;
  for (let attempt = 0; isServed && attempt < 100; attempt++, await delay(100))
    isServed = (await callWitness(systemPlatform, callers[2]!, { witness, request })) !== undefined;
  t.notOk(isServed, "a revoked node");
});

t.test("a request needs its header, and a list has a bound", async (t) => {
  const decode = (method: string, url: string, headers = {}) =>
    decodeRequest({ method, url, headers } as IncomingMessage);
  t.same(decode("DELETE", "/run/a", { "triarch-request": "release b" }), { kind: "release", run: "a", ids: ["b"] });
  t.equal(decode("DELETE", "/run/a"), undefined);
  t.equal(decode("GET", "/run", { "triarch-request": "stopped a b c" }), undefined);
});

// Rejected credentials are logged with their cause, without the token, and at a bounded rate.
import t from "tap";
import { createAuthenticator } from "@triarch/auth";
import { forwardingLogger, type LogEntry } from "@triarch/telemetry";
import { FakeClock } from "@triarch/test-support";
import { loggingRejections } from "../src/identity/rejection-log.ts";
import { startIssuer, writeYaml } from "./support/review-server.ts";
import { startTestServer, testCa } from "./support/test-server.ts";

t.test("an OIDC token for another audience", async (t) => {
  const { url, tokenFor } = await startIssuer(t);
  const issuer = { url, certificateAuthority: testCa.certificatePem, audiences: ["kube"] };
  const configFile = writeYaml(`${t.testdir()}/authn.yaml`, {
    apiVersion: "apiserver.config.k8s.io/v1",
    kind: "AuthenticationConfiguration",
    jwt: [{ issuer, claimMappings: { username: { claim: "sub", prefix: "" } } }],
  });
  const entries: LogEntry[] = [];
  const server = await startTestServer({
    authentication: { configFile },
    logger: forwardingLogger((entry) => entries.push(entry)),
  });
  t.teardown(() => server.close());
  const token = tokenFor({ sub: "ann", aud: "other" });
  for (const sent of [token, token, "mistyped-secret"]) {
    t.equal((await server.call("GET", "/api", undefined, { authorization: `Bearer ${sent}` })).statusCode, 401);
  }
  t.match(
    entries.filter(({ message }) => message.startsWith("rejected")),
    [
      { level: "warn", message: "OIDC settings", fields: { issuer: url, reason: '"aud"' } },
      { level: "warn", message: "unknown token" },
    ],
  );
  for (const secret of [...token.split("."), "mistyped-secret"]) t.notMatch(JSON.stringify(entries), secret);
});

t.test("many rejections of one kind are bounded, and hide no other kind", async (t) => {
  const entries: LogEntry[] = [];
  const clock = new FakeClock(0);
  const logger = forwardingLogger((entry) => entries.push(entry));
  const authenticator = loggingRejections(createAuthenticator({ tokens: [] }), { clock, logger });
  const send = (iss: unknown) =>
    authenticator.authenticateToken(`e30.${Buffer.from(JSON.stringify({ iss })).toString("base64url")}.x`, []);
  await send({ not: "a string" });
  for (let i = 0; i < 100; i++) await send(`${i}\n${"x".repeat(1_000)}`);
  t.equal(entries.length, 5);
  t.match(entries[1]?.fields["issuer"], /^0\?x{198}$/);
  await authenticator.authenticate({ certificate: "untrusted", authorization: undefined });
  t.match(entries[5]?.message, "client certificate");
  clock.advance(60_000);
  await send("https://issuer.test/");
  t.equal(entries[6]?.fields["issuer"], "https://issuer.test/");
});

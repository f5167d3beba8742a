// AuthenticationConfiguration and the token webhook, against issuers and a webhook on loopback.
import { writeFileSync } from "node:fs";
import t from "tap";
import { stringify } from "yaml";
import { objectAt, textAt } from "@triarch/apimachinery";
import { systemPlatform } from "@triarch/platform";
import { type Logger, silentLogger } from "@triarch/telemetry";
import { waitFor } from "@triarch/test-support";
import { loadAuthentication } from "../src/configuration/access-control.ts";
import { startIssuer, startJsonServer, writeWebhookKubeconfig, writeYaml } from "./support/review-server.ts";
import { startTestServer, testCa, type TestServer } from "./support/test-server.ts";

const head = { apiVersion: "apiserver.config.k8s.io/v1", kind: "AuthenticationConfiguration" };
const certificateAuthority = testCa.certificatePem;

/** The user, or the status code of the rejection. */
async function userOf({ call }: TestServer, token: string): Promise<unknown> {
  const path = "/apis/authentication.k8s.io/v1/selfsubjectreviews";
  const { statusCode, body } = await call("POST", path, {}, { authorization: `Bearer ${token}` });
  return statusCode === 201 ? objectAt(body, "status")?.["userInfo"] : statusCode;
}

t.test("several issuers, their rules, anonymous access and reloading", async (t) => {
  const [staff, robots] = [await startIssuer(t), await startIssuer(t, { claimedUrl: "https://robots.test" })];
  const byClaims = {
    issuer: { url: staff.url, certificateAuthority, audiences: ["kube", "cli"], audienceMatchPolicy: "MatchAny" },
    claimValidationRules: [{ claim: "hd", requiredValue: "example.com" }],
    claimMappings: {
      username: { claim: "email", prefix: "" },
      groups: { claim: "teams", prefix: "staff:" },
      uid: { claim: "sub" },
    },
  };
  const byExpressions = {
    issuer: {
      url: "https://robots.test",
      discoveryURL: `${robots.url}/discovery`,
      certificateAuthority,
      audiences: ["kube"],
    },
    claimValidationRules: [{ expression: "claims.?level.orValue(0) >= 2", message: "level too low" }],
    claimMappings: {
      username: { expression: "claims.sub" },
      groups: { expression: "claims.roles.split(',')" },
      extra: [
        { key: "example.com/repo", valueExpression: "claims.ci.repo" },
        { key: "example.com/none", valueExpression: "claims.?none.orValue('')" },
      ],
    },
    userValidationRules: [{ expression: "!user.username.startsWith('system:')" }],
  };
  const anonymous = { enabled: true, conditions: [{ path: "/livez" }] };
  const configFile = writeYaml(`${t.testdir()}/authn.yaml`, { ...head, jwt: [byClaims, byExpressions], anonymous });
  const errors: string[] = [];
  const logger = Object.assign(Object.create(silentLogger) as Logger, {
    error: (fields: object) => errors.push(JSON.stringify(fields)),
  });
  const server = await startTestServer({ authentication: { configFile }, logger });
  t.teardown(() => server.close());

  const ann = { sub: "1", email: "ann@example.com", hd: "example.com", teams: ["dev"], aud: "cli" };
  const annUser = { username: "ann@example.com", uid: "1", groups: ["staff:dev", "system:authenticated"] };
  t.strictSame(await userOf(server, staff.tokenFor(ann)), annUser);
  for (const wrong of [
    { hd: "other" },
    { aud: "other" },
    { email_verified: false },
    { exp: 1 },
    { teams: [1] },
    { email: "" },
  ]) {
    t.equal(await userOf(server, staff.tokenFor({ ...ann, ...wrong })), 401, JSON.stringify(wrong));
  }
  t.equal(await userOf(server, robots.tokenFor({ ...ann, iss: staff.url })), 401, "the key of another issuer");
  const robot = { sub: "r2", level: 2, roles: "a,b", ci: { repo: "shop" }, jti: "7" };
  t.strictSame(await userOf(server, robots.tokenFor(robot)), {
    username: "r2",
    groups: ["a", "b", "system:authenticated"],
    extra: { "authentication.kubernetes.io/credential-id": ["JTI=7"], "example.com/repo": ["shop"] },
  });
  for (const wrong of [{ level: 1 }, { sub: "system:admin" }, { ci: undefined }, { sub: 5 }]) {
    t.equal(await userOf(server, robots.tokenFor({ ...robot, ...wrong })), 401, JSON.stringify(wrong));
  }
  const anonymousStatus = async (path: string) => (await server.anonymous()("GET", path)).statusCode;
  t.strictSame([await anonymousStatus("/livez"), await anonymousStatus("/version")], [200, 401]);

  writeYaml(configFile, { ...head, jwt: [{ ...byClaims, claimMappings: {} }] });
  await waitFor(() => errors.some((error) => error.includes("jwt[0].claimMappings.username")), {
    what: "the bad edit is logged",
  });
  t.match(await userOf(server, robots.tokenFor(robot)), { username: "r2" }, "the last good version stays");

  staff.stop();
  const text = stringify({ ...head, jwt: [byClaims], anonymous: { enabled: false } }).replaceAll("\n", "\r\n");
  writeFileSync(configFile, Buffer.from(`\ufeff${text}`, "utf16le"));
  await waitFor(async () => (await userOf(server, robots.tokenFor(robot))) === 401, { what: "the issuer is removed" });
  t.equal(await anonymousStatus("/livez"), 401);
  t.strictSame(
    await userOf(server, staff.tokenFor(ann)),
    annUser,
    "keys survive a reload while their provider is down",
  );
});

t.test("invalid fields are rejected with their path", async (t) => {
  const file = `${t.testdir()}/authn.yaml`;
  const issuer = { url: "https://a.test", audiences: ["a"] };
  const username = { claim: "sub", prefix: "" };
  const valid = { issuer, claimMappings: { username } };
  const mapping = (claimMappings: object) => ({ jwt: [{ issuer, claimMappings: { username, ...claimMappings } }] });
  const issuing = (fields: object) => ({ jwt: [{ ...valid, issuer: { ...issuer, ...fields } }] });
  for (const [document, problem] of [
    [{ jwt: [valid, valid] }, "jwt[1].issuer.url: is repeated"],
    [issuing({ url: "http://a.test" }), "jwt[0].issuer.url: must be an https URL"],
    [issuing({ url: "https://own.test" }), "jwt[0].issuer.url: must differ from the issuer of service account tokens"],
    [issuing({ audiences: ["a", "b"] }), "jwt[0].issuer.audienceMatchPolicy: must be MatchAny"],
    [issuing({ certificateAuthority: "/ca.crt" }), "jwt[0].issuer.certificateAuthority: must hold PEM"],
    [issuing({ egressSelectorType: "cluster" }), "jwt[0].issuer.egressSelectorType: unknown field"],
    [mapping({ username: { claim: "sub" } }), "jwt[0].claimMappings.username.prefix: is required"],
    [mapping({ username: {} }), "jwt[0].claimMappings.username: set either claim or expression"],
    [mapping({ username: { expression: "claims.email" } }), "username.expression: uses claims.email"],
    [mapping({ username: { expression: "1 + 1" } }), "username.expression: must evaluate to string, not int"],
    [mapping({ groups: { expression: "user.groups" } }), "groups.expression: compilation failed"],
    [mapping({ extra: [{ key: "a.k8s.io/b", valueExpression: "'c'" }] }), "extra[0].key: must be a lower-case path"],
    [{ anonymous: { enabled: false, conditions: [{ path: "/livez" }] } }, "anonymous.conditions: needs enabled: true"],
  ] as const) {
    const configFile = writeYaml(file, { ...head, ...document });
    await t.rejects(
      loadAuthentication(systemPlatform, { configFile }, "https://own.test", () => undefined),
      { message: problem },
      problem,
    );
  }
});

t.test("the token webhook", async (t) => {
  const user = { username: "bob", uid: "9", groups: ["ops"], extra: { scope: ["read"] } };
  const hook = await startJsonServer(t, (review) => {
    const token = textAt(objectAt(review, "spec"), "token");
    return {
      status: { authenticated: token.startsWith("good"), user, audiences: token === "good-elsewhere" ? ["other"] : [] },
    };
  });
  const configFile = writeWebhookKubeconfig(`${t.testdir()}/hook.yaml`, hook.url);
  const server = await startTestServer({ authentication: { webhook: { configFile, version: "v1" } } });
  t.teardown(() => server.close());
  const bob = { ...user, groups: ["ops", "system:authenticated"] };
  t.strictSame(await Promise.all([userOf(server, "good"), userOf(server, "good")]), [bob, bob]);
  t.match(hook.requests, [
    { authorization: "Bearer from-the-api", body: { apiVersion: "authentication.k8s.io/v1", kind: "TokenReview" } },
  ]);
  t.equal(await userOf(server, "bad"), 401);
  t.equal(await userOf(server, "good-elsewhere"), 401, "another audience");

  const accounts = "/api/v1/namespaces/default/serviceaccounts";
  await server.call("POST", accounts, { metadata: { name: "app" } });
  const { body } = await server.call("POST", `${accounts}/app/token`, { spec: {} });
  const before = hook.requests.length;
  t.match(await userOf(server, textAt(objectAt(body, "status"), "token")), {
    username: "system:serviceaccount:default:app",
  });
  t.equal(hook.requests.length, before, "the cluster's own tokens are not sent");

  hook.stop();
  t.strictSame(await userOf(server, "good"), bob, "cached");
  t.equal(await userOf(server, "good-new"), 401);
  t.equal((await server.call("GET", accounts)).statusCode, 200);
});

t.test("without anonymous access, only requests with credentials are served", async (t) => {
  const server = await startTestServer({ authentication: { anonymous: false } });
  t.teardown(() => server.close());
  for (const path of ["/version", "/readyz", "/api/v1/secrets"]) {
    t.equal((await server.anonymous()("GET", path)).statusCode, 401, path);
    t.equal((await server.call("GET", path)).statusCode, 200, path);
  }
});

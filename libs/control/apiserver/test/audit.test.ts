// The audit log: rule matching, event contents, redaction of Secrets, and rotation.
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import t from "tap";
import type { JsonObject } from "@triarch/apimachinery";
import type { RequestAttributes } from "@triarch/auth";
import { systemClock } from "@triarch/base";
import { systemPlatform } from "@triarch/platform";
import { createLogger } from "@triarch/telemetry";
import { stringify } from "yaml";
import { LogFile, waitingBytesMax } from "../src/audit/log-file.ts";
import { readAuditPolicy } from "../src/audit/policy.ts";
import { configMap, startTestServer } from "./support/test-server.ts";

const policyOf = (rules: readonly object[], more: object = {}) =>
  readAuditPolicy(stringify({ apiVersion: "audit.k8s.io/v1", kind: "Policy", ...more, rules }), "policy.yaml");

t.test("the first matching rule applies", async (t) => {
  const policy = policyOf(
    [
      {
        level: "None",
        users: ["system:kube-proxy"],
        verbs: ["watch"],
        resources: [{ group: "", resources: ["services"] }],
      },
      { level: "None", userGroups: ["system:nodes"], nonResourceURLs: ["/healthz*", "/version"] },
      { level: "Request", resources: [{ group: "", resources: ["pods/*", "configmaps"], resourceNames: ["a"] }] },
      {
        level: "RequestResponse",
        namespaces: ["kube-system"],
        omitStages: ["ResponseStarted"],
        omitManagedFields: false,
      },
      { level: "Metadata", resources: [{ group: "apps" }, { group: "*", resources: ["*/status"] }] },
    ],
    { omitStages: ["RequestReceived"], omitManagedFields: true },
  );
  const jane = { name: "jane", uid: "", groups: ["dev"] };
  const level = (change: Partial<Extract<RequestAttributes, { readonly kind: "resource" }>>, user = jane) =>
    policy.decide(user, {
      kind: "resource",
      verb: "get",
      apiGroup: "",
      resource: "pods",
      subresource: "",
      namespace: "a",
      name: "a",
      ...change,
    }).level;
  const path = (path: string, groups = ["system:nodes"]) =>
    policy.decide({ ...jane, groups }, { kind: "path", verb: "get", path }).level;
  const proxy = { ...jane, name: "system:kube-proxy" };
  t.same(
    [level({ resource: "services", verb: "watch" }, proxy), level({ namespace: "kube-system" }, proxy)],
    ["None", "Request"],
  );
  t.same(
    [path("/healthz/ping"), path("/version"), path("/version", []), path("/metrics")],
    ["None", "None", "None", "None"],
  );
  t.equal(level({ subresource: "log" }), "Request");
  t.equal(level({ subresource: "log", name: "b" }), "None");
  t.equal(level({ apiGroup: "batch", resource: "jobs", subresource: "status" }), "Metadata");
  t.equal(level({ apiGroup: "apps", resource: "deployments" }), "Metadata");
  const attributes = { kind: "resource", verb: "list", apiGroup: "", resource: "events", subresource: "" } as const;
  t.same(policy.decide(undefined, { ...attributes, namespace: "kube-system", name: "" }).omitStages, [
    ...["RequestReceived", "ResponseStarted"],
  ]);
  t.equal(policy.decide(jane, { ...attributes, namespace: "a", name: "" }).omitManagedFields, true);
  // Secret bodies are logged only by a rule that names the resource.
  t.equal(level({ resource: "secrets", namespace: "kube-system" }), "Metadata");
  const named = policyOf([{ level: "Request", resources: [{ group: "", resources: ["secrets"] }] }]);
  t.equal(named.decide(jane, { ...attributes, resource: "secrets", namespace: "a", name: "" }).level, "Request");
});

t.test("policy errors name the field", async (t) => {
  const rejected = (rule: object, message: RegExp) => t.throws(() => policyOf([rule]), { name: "UsageError", message });
  rejected({ level: "All" }, /policy\.yaml: rules\[0\]\.level: must be one of None, Metadata/);
  rejected({ level: "None", user: ["a"] }, /rules\[0\]\.user: unknown field; use level, users/);
  rejected({ level: "None", omitStages: ["Done"] }, /rules\[0\]\.omitStages\[0\]: must be one of RequestReceived/);
  rejected({ level: "None", nonResourceURLs: ["/a*b"] }, /only at its end/);
  rejected({ level: "None", nonResourceURLs: ["/a"], namespaces: ["a"] }, /write two rules/);
  rejected({ level: "None", resources: [{ group: "", resourceNames: ["a"] }] }, /needs at least one of resources/);
  t.doesNotThrow(() => policyOf([{ level: "None", verbs: "get", users: null, resources: [{ resources: "pods" }] }]));
  t.throws(() => policyOf([]), /rules: must have at least one/);
  t.throws(() => readAuditPolicy("kind: Policy", "p"), /p: apiVersion: must be audit/);
  t.throws(() => readAuditPolicy("a: [", "p"), /^p: not valid YAML at line 1/);
});

t.test("the audit ID is the same in the response and the log, and the client may choose it", async (t) => {
  const lines: string[] = [];
  const destination = { write: (line: string) => void lines.push(line) };
  const server = await startTestServer({
    logger: createLogger({ component: "apiserver", levels: "debug", destination }, { platform: systemPlatform }),
  });
  t.teardown(() => server.close());
  const given = await server.call("GET", "/api/v1/nodes/none", undefined, { "audit-id": "mine-1" });
  const own = await server.call("GET", "/api/v1/nodes/none");
  t.equal(given.headers["audit-id"], "mine-1");
  for (const { headers } of [given, own]) {
    const line = lines.map((line) => JSON.parse(line) as JsonObject).find(({ id }) => id === headers["audit-id"]);
    t.match(line, { msg: "request", method: "GET", url: "/api/v1/nodes/none", code: 404, user: "admin" });
  }
});

t.test("events for requests, watches and rejections", async (t) => {
  const logFile = join(t.testdir({}), "logs", "audit.log");
  const policy = policyOf([{ level: "RequestResponse" }], { omitStages: ["RequestReceived"], omitManagedFields: true });
  const server = await startTestServer({ audit: { policy, logFile, sizeBytesMax: 1e9, backupsMax: 1 } });
  const { call } = server;
  const maps = "/api/v1/namespaces/default/configmaps";
  const headers = { "user-agent": "test/1", "impersonate-user": "jane", "impersonate-group": "system:masters" };
  const { headers: responseHeaders } = await call("POST", maps, configMap("one"), headers);
  await call("GET", `${maps}/none`);
  await call("PATCH", `${maps}/one`, { data: { b: "2" } }, { "content-type": "application/merge-patch+json" });
  await call("POST", "/api/v1/namespaces/default/secrets", { metadata: { name: "s" }, stringData: { a: "hush" } });
  const unreadable = { stringData: { a: "hush" }, metadata: [] };
  await call("PATCH", "/api/v1/namespaces/default/secrets/s", unreadable, {
    "content-type": "application/merge-patch+json",
  });
  await call("GET", `${maps}?watch=1&resourceVersion=0&timeoutSeconds=1`);
  await server.anonymous()("GET", "/api/v1/nodes");
  await server.anonymous()("GET", "/version", undefined, { authorization: "Bearer wrong" });
  await server.close();

  const text = readFileSync(logFile, "utf8");
  const events = text
    .trimEnd()
    .split("\n")
    .map((line) => JSON.parse(line) as JsonObject);
  const [create, missing, patch, secret, rejected, started, ended, forbidden, unknown] = events.filter(
    ({ requestURI }) => typeof requestURI === "string" && /default|nodes|version/.test(requestURI),
  );
  t.match(create, {
    kind: "Event",
    apiVersion: "audit.k8s.io/v1",
    level: "RequestResponse",
    stage: "ResponseComplete",
    auditID: responseHeaders["audit-id"],
    requestURI: maps,
    verb: "create",
    userAgent: "test/1",
    user: { username: "admin", uid: "admin", groups: ["system:masters", "system:authenticated"] },
    impersonatedUser: { username: "jane", groups: ["system:masters", "system:authenticated"] },
    sourceIPs: ["127.0.0.1"],
    objectRef: { resource: "configmaps", namespace: "default", name: "one", apiVersion: "v1" },
    responseStatus: { metadata: {}, code: 201 },
    requestObject: { data: { a: "1" } },
    responseObject: { kind: "ConfigMap", metadata: { name: "one", uid: /-/, managedFields: undefined } },
    requestReceivedTimestamp: /^\d{4}-.*\.\d{6}Z$/,
    annotations: { "authorization.k8s.io/decision": "allow" },
  });
  t.match(missing, { responseStatus: { status: "Failure", reason: "NotFound", code: 404 } });
  t.match(patch, { verb: "patch", requestObject: { data: { b: "2" } }, responseObject: { data: { a: "1", b: "2" } } });
  t.match(secret, { level: "Metadata", objectRef: { resource: "secrets", name: "s" } });
  t.match(rejected, { responseStatus: { code: 422, reason: "Invalid" } });
  t.notMatch(text, /hush|aHVzaA/, "a rejection does not include the secret either");
  t.match(
    [started, ended],
    [
      { verb: "watch", stage: "ResponseStarted", auditID: ended?.["auditID"] },
      { verb: "watch", stage: "ResponseComplete" },
    ],
  );
  t.match(forbidden, { responseStatus: { code: 403 }, annotations: { "authorization.k8s.io/decision": "forbid" } });
  t.match(unknown, { user: {}, responseStatus: { code: 401, reason: "Unauthorized" } });
});

t.test("a full file is rotated, old files are deleted, and dropped lines are counted", async (t) => {
  const folder = t.testdir({ "audit-notes.log": "kept" });
  const lost: number[] = [];
  let nowMs = Date.UTC(2026, 0, 2);
  const clock = { ...systemClock, nowMs: () => (nowMs += 1000) };
  const onLost = (lines: number): void => void lost.push(lines);
  const file = new LogFile(systemPlatform, {
    path: join(folder, "audit.log"),
    sizeBytesMax: 10,
    backupsMax: 2,
    clock,
    onLost,
  });
  for (const line of ["first", "second", "third", "fourth", "fifth"]) {
    file.write(line);
    await file.flushed();
  }
  const names = readdirSync(folder).sort();
  t.same(names, [
    ...["audit-2026-01-02T00-00-03.000Z.log", "audit-2026-01-02T00-00-04.000Z.log", "audit-notes.log", "audit.log"],
  ]);
  t.same(
    names.map((name) => readFileSync(join(folder, name), "utf8")),
    ["third\n", "fourth\n", "kept", "fifth\n"],
  );
  file.write("x".repeat(waitingBytesMax));
  file.write("one too many");
  await file.close();
  t.same(lost, [1]);
  const broken = new LogFile(systemPlatform, {
    path: folder,
    sizeBytesMax: 10,
    backupsMax: 2,
    clock,
    onLost: (lines) => {
      onLost(lines);
      if (lost.length === 2) queueMicrotask(() => broken.write("as the writing ends"));
    },
  });
  broken.write("a");
  await broken.close();
  t.same(lost, [1, 1, 1], "no line is left behind");
});

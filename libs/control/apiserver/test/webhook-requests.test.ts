// The paths at which webhooks are called, the redirects that are followed, and the reviews that are retried.
import { once } from "node:events";
import { createServer } from "node:https";
import type { AddressInfo } from "node:net";
import t, { type Test } from "tap";
import type { ResourceStore } from "@triarch/api-storage";
import { seededRng } from "@triarch/base";
import { systemPlatform, type Platform } from "@triarch/platform";
import { issueCertificate } from "@triarch/pki";
import { silentLogger } from "@triarch/telemetry";
import { providerEnvironment } from "../src/identity/oidc-login.ts";
import { ReviewWebhook } from "../src/identity/review-webhook.ts";
import { webhookClient } from "../src/tunnel/webhook-client.ts";
import { testCa } from "./support/test-server.ts";

type Reply = readonly [statusCode: number, headers?: Record<string, string>] | "reset";

const caPem = testCa.certificatePem;
const caBundle = btoa(caPem);
const { clock } = systemPlatform;
const document = { status: { allowed: true } };
const pair = await issueCertificate(testCa, {
  commonName: "hook",
  dnsNames: ["hook.default.svc"],
  ipAddresses: ["127.0.0.1"],
  usages: ["server"],
  nowMs: Date.now(),
  validityDays: 1,
});

/** Sends `replies` in order, and then 200. */
async function startHook(t: Test, ...replies: Reply[]) {
  const paths: string[] = [];
  const server = createServer({ cert: pair.certificatePem, key: pair.keyPem }, (request, response) => {
    paths.push(request.url?.split("?")[0] ?? "");
    const reply = replies.shift() ?? [200];
    if (reply === "reset") request.socket.destroy();
    else response.writeHead(reply[0], reply[1]).end(JSON.stringify(document));
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.teardown(() => server.close().closeAllConnections());
  const { port } = server.address() as AddressInfo;
  return { url: `https://127.0.0.1:${port}`, port, paths };
}

/** The client of admission and conversion webhooks. Every Service is an alias of loopback. */
function admissionClient(t: Test) {
  const service = { metadata: { name: "hook" }, spec: { type: "ExternalName", externalName: "127.0.0.1" } };
  const store = { get: async () => ({ object: () => service }) } as unknown as ResourceStore;
  const client = webhookClient(systemPlatform, { store, rng: seededRng(1) });
  t.teardown(() => client.close());
  return client;
}

function review(url: string, platform = systemPlatform, timeoutMs = 30_000) {
  const access = { servers: [url], caPem, insecureSkipTlsVerify: false };
  const type = { group: "authorization.k8s.io", kind: "SubjectAccessReview", ttlMsOf: () => 0 };
  const endpoint = { name: "hook", access, version: "v1", timeoutMs } as const;
  return new ReviewWebhook(platform, endpoint, type, { clock, logger: silentLogger }).review({});
}

t.test("paths are cleaned as client-go does", async (t) => {
  const hook = await startHook(t);
  const client = admissionClient(t);
  for (const [written, called] of [
    ["//validate", "/validate"],
    ["/validate/", "/validate"],
    ["/a//../b/./c", "/b/c"],
    ["/a%2F%2Fb%20c", "/a/b%20c"],
    ["", "/"],
    ["//", "/"],
  ] as const) {
    await client.post({ url: `${hook.url}${written}`, caBundle }, {}, 30_000);
    await review(`${hook.url}${written}`);
    t.strictSame(hook.paths.splice(0), [called, called], written);
  }
  const service = { namespace: "default", name: "hook", port: hook.port, path: "/validate/" };
  await client.post({ service, caBundle }, {}, 30_000);
  t.strictSame(hook.paths, ["/validate"], "of a Service");
});

t.test("a POST follows redirects that keep its body and its origin", async (t) => {
  const client = admissionClient(t);
  const post = (url: string) => client.post({ url, caBundle }, {}, 30_000);
  const moved: Reply = [307, { location: "/validate/" }];
  const hook = await startHook(t, moved, [200], moved);
  t.same(await post(`${hook.url}/validate/`), document);
  t.same(await review(`${hook.url}/validate/`), document.status);
  t.strictSame(hook.paths, ["/validate", "/validate/", "/validate", "/validate/"]);

  const other = await startHook(t);
  const unfollowed: Reply[] = [
    [307, { location: other.url }],
    [302, { location: "/" }],
  ];
  for (const reply of unfollowed) {
    const { url } = await startHook(t, reply, reply);
    await t.rejects(post(url), /responded with status 30/);
    t.equal(await review(url), undefined);
  }
  t.strictSame(other.paths, []);
  await t.rejects(post((await startHook(t, ...Array<Reply>(10).fill(moved))).url), /stopped after 10 redirects/);
});

t.test("an identity provider may redirect to any https URL", async (t) => {
  const environment = { audiences: [], clock, logger: silentLogger };
  const { getJson } = providerEnvironment(systemPlatform, { issuerUrl: "https://issuer", caPem }, environment);
  const keys = await startHook(t);
  t.same(await getJson((await startHook(t, [302, { location: `${keys.url}/keys` }])).url), document);
  t.strictSame(keys.paths, ["/keys"]);
  const downgrade = await startHook(t, [302, { location: `http://127.0.0.1:${keys.port}` }]);
  await t.rejects(getJson(downgrade.url), /returned HTTP 302/);
  const loop = await startHook(t, ...Array<Reply>(10).fill([301, { location: "/" }]));
  await t.rejects(getJson(loop.url), /stopped after 10 redirects/);
});

t.test("a review is retried after transient failures", async (t) => {
  const delaysMs: number[] = [];
  const platform: Platform = {
    ...systemPlatform,
    random: { ...systemPlatform.random, int: () => 0 },
    timers: { ...systemPlatform.timers, sleep: async (ms) => void delaysMs.push(ms) },
  };
  const outcomeOf = async (...replies: Reply[]) => ({
    status: await review((await startHook(t, ...replies)).url, platform),
    delaysMs: delaysMs.splice(0),
  });
  const { status } = document;
  t.same(await outcomeOf([500], [429], [504]), { status, delaysMs: [500, 750, 1125] });
  t.same(await outcomeOf("reset", [503, { "retry-after": "2" }]), { status, delaysMs: [0, 2000] });
  t.same(await outcomeOf([403]), { status: undefined, delaysMs: [] });
  t.same(await outcomeOf(...Array<Reply>(5).fill([500])), { status: undefined, delaysMs: [500, 750, 1125, 1687.5] });

  const busy = await startHook(t, [429, { "retry-after": "30" }]);
  t.equal(await review(busy.url, systemPlatform, 200), undefined, "the timeout ends the retries");
});

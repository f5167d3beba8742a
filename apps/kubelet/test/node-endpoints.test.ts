// /logs/ stays inside its directory, and each path of the kubelet's API needs its own permission.
import { execFileSync } from "node:child_process";
import { once } from "node:events";
import type { IncomingMessage } from "node:http";
import { get } from "node:https";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import t from "tap";
import { systemClock } from "@triarch/base";
import { createCa, issueCertificate } from "@triarch/pki";
import { systemPlatform } from "@triarch/platform";
import { createHollowRuntime } from "@triarch/runtime-hollow";
import { Registry, silentLogger } from "@triarch/telemetry";
import { FakeClock } from "@triarch/test-support";
import { startKubeletServer } from "../src/server/kubelet-server.ts";
import { IsolatedFiles } from "../src/volumes/isolation/isolated-files.ts";

const host = "127.0.0.1";
const validity = { nowMs: Date.now(), validityDays: 1 };
const ca = await createCa({ commonName: "test", ...validity });
const pair = await issueCertificate(ca, { commonName: "node", ipAddresses: [host], usages: ["server"], ...validity });
const folder = t.testdir({
  secret: "outside",
  log: {
    "<b>.log": "",
    pods: { "0.log": "hello\n" },
    inside: t.fixture("symlink", "pods/0.log"),
    outside: t.fixture("symlink", "../secret"),
    parent: t.fixture("symlink", ".."),
  },
});
execFileSync("mkfifo", [join(folder, "log/pipe")]);
const time = new FakeClock();
const isolatedFiles = new IsolatedFiles(systemPlatform, { clock: time, timers: time });
t.teardown(() => isolatedFiles.close());
const server = await startKubeletServer(systemPlatform, {
  isolatedFiles,
  host,
  port: 0,
  cert: pair.certificatePem,
  key: pair.keyPem,
  clientCa: ca.certificatePem,
  nodeName: "node",
  // The credential is the name of the one subresource that it grants.
  auth: async ({ authorization }, attributes) =>
    attributes.kind === "resource" && attributes.subresource === authorization
      ? { allowed: true, user: { name: "user", uid: "", groups: [], extra: {} } }
      : { allowed: false, code: 403, message: "Forbidden" },
  pods: { find: () => undefined, pods: () => [] },
  usage: () => undefined,
  registry: new Registry(),
  metricsPages: new Map([["/metrics/probes", () => ""]]),
  logDir: join(folder, "log"),
  runtime: createHollowRuntime({ clock: systemClock, nodeName: "node" }),
  logger: silentLogger,
});
t.teardown(() => server.close());

async function read(path: string, authorization = "log"): Promise<{ code: number | undefined; body: string }> {
  const request = get({
    host,
    port: server.port,
    path,
    headers: { authorization },
    ca: ca.certificatePem,
    agent: false,
  });
  const [response] = (await once(request, "response")) as [IncomingMessage];
  return { code: response.statusCode, body: await text(response) };
}

t.test("files and listings", async (t) => {
  t.strictSame(await read("/logs/pods/0.log"), { code: 200, body: "hello\n" });
  t.strictSame(await read("/logs/inside"), { code: 200, body: "hello\n" });
  t.strictSame(await read("/logs/%3Cb%3E.log"), { code: 200, body: "" });
  const { body } = await read("/logs/");
  t.match(body, '<a href="pods/">pods/</a>');
  t.notMatch(body, "<b>");
  t.match(await read("/logs/missing"), { code: 404 });
  t.match(await read("/logs/pods/0.log/below"), { code: 404 });
  t.match(await read("/logs/%ff"), { code: 400 });
  t.match(await read("/logs/?query=kubelet"), { code: 501 });
});

t.test("nothing outside the directory is read", async (t) => {
  const paths = ["outside", "parent/", "parent/secret", "..%2Fsecret", "../secret", `${folder}/secret`, "a%00", "pipe"];
  for (const path of paths) t.match(await read(`/logs/${path}`), { code: 403 }, path);
});

t.test("subresources", async (t) => {
  const grants = {
    "/healthz": ["healthz", "proxy"],
    "/pods": ["pods", "proxy"],
    "/logs/": ["log"],
    "/metrics/probes": ["metrics"],
  };
  for (const [path, expected] of Object.entries(grants)) {
    const granted: string[] = [];
    for (const subresource of ["healthz", "pods", "log", "metrics", "configz", "proxy"]) {
      if ((await read(path, subresource)).code === 200) granted.push(subresource);
    }
    t.strictSame(granted, expected, path);
  }
});

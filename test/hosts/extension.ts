// An admission webhook and an aggregated API server. The test image has no TLS server, so this program runs in the
// network namespace of a pod.
import { readdir, readFile, readlink, writeFile } from "node:fs/promises";
import type { IncomingMessage } from "node:http";
import { createServer } from "node:https";
import { join } from "node:path";
import { json } from "node:stream/consumers";
import { ensureCa, ensureCertificate } from "@triarch/pki";
import { systemPlatform as platform } from "@triarch/platform";
import { startProgram } from "../support/command.ts";
import { patienceMs, type TestHost } from "./test-host.ts";

const group = "extension.example.com";
const apiPath = `/apis/${group}/v1`;

/** Serves beside `pod` and registers with the cluster. The webhook denies every new ResourceQuota. */
export async function startExtension(server: TestHost, pod: string): Promise<AsyncDisposable & { apiPath: string }> {
  const validity = { nowMs: Date.now(), validityDays: 1 };
  const ca = await ensureCa(server.folder, "extension-ca", { commonName: "extension-ca", ...validity }, { platform });
  const subject = { commonName: "extension", dnsNames: ["extension.default.svc"], ...validity };
  await ensureCertificate(server.folder, "extension", ca, { ...subject, usages: ["server"] }, { platform });
  const network = await namespaceFile(await server.kubectl("exec", pod, "--", "readlink", "/proc/self/ns/net"));
  await using cleanup = new AsyncDisposableStack();
  const backend = startProgram("nsenter", [`--net=${network}`, process.execPath, import.meta.filename, server.folder]);
  cleanup.defer(() => backend.signal("SIGKILL"));
  await backend.waitForOutput("listening", patienceMs);

  await server.kubectl("label", "pod", pod, "extension=true");
  const manifest = join(server.folder, "extension.json");
  await writeFile(manifest, JSON.stringify({ apiVersion: "v1", kind: "List", items: objects(ca.certificatePem) }));
  await server.kubectl("create", "-f", manifest);
  cleanup.defer(async () => void (await server.kubectl("delete", "-f", manifest)));
  return Object.assign(cleanup.move(), { apiPath });
}

function objects(caPem: string): object[] {
  const endpoint = { caBundle: btoa(caPem), service: { namespace: "default", name: "extension" } };
  const webhook = {
    name: group,
    clientConfig: endpoint,
    rules: [{ operations: ["CREATE"], apiGroups: [""], apiVersions: ["v1"], resources: ["resourcequotas"] }],
    admissionReviewVersions: ["v1"],
    sideEffects: "None",
  };
  return [
    {
      apiVersion: "v1",
      kind: "Service",
      metadata: { name: "extension" },
      spec: { selector: { extension: "true" }, ports: [{ port: 443, targetPort: 8443 }] },
    },
    {
      apiVersion: "admissionregistration.k8s.io/v1",
      kind: "ValidatingWebhookConfiguration",
      metadata: { name: "extension" },
      webhooks: [webhook],
    },
    {
      apiVersion: "apiregistration.k8s.io/v1",
      kind: "APIService",
      metadata: { name: `v1.${group}` },
      spec: { ...endpoint, group, version: "v1", groupPriorityMinimum: 100, versionPriority: 1 },
    },
  ];
}

/** @param identity such as `net:[4026532281]` */
async function namespaceFile(identity: string): Promise<string> {
  for (const pid of await readdir("/proc")) {
    const file = `/proc/${pid}/ns/net`;
    if ((await readlink(file).catch(() => "")) === identity) return file;
  }
  throw new Error(`no process is in ${identity}`);
}

async function responseTo(request: IncomingMessage): Promise<object> {
  if (request.url === `${apiPath}/whoami`) return { user: request.headers["x-remote-user"] };
  if (request.method === "GET") return { kind: "APIResourceList", groupVersion: `${group}/v1`, resources: [] };
  const review = (await json(request)) as { request: { uid: string } };
  return { ...review, response: { uid: review.request.uid, allowed: false, status: { message: "denied in a pod" } } };
}

if (import.meta.main) {
  const read = (name: string): Promise<Buffer> => readFile(join(process.argv[2] ?? "", name));
  createServer({ cert: await read("extension.crt"), key: await read("extension.key") }, (request, response) => {
    response.setHeader("content-type", "application/json");
    void responseTo(request).then((body) => response.end(JSON.stringify(body)));
  }).listen(8443, () => console.log("listening"));
}

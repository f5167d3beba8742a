// Kubeconfig forms and reloads, against real TLS servers.
import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { createServer as createHttpServer } from "node:http";
import { createServer } from "node:https";
import { connect, createServer as createTcpServer, type AddressInfo, type Server, type Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { connect as connectTls, type TLSSocket } from "node:tls";
import t, { type Test } from "tap";
import { seededRng, systemClock } from "@triarch/base";
import { kubeClientFromFile, parseKubeconfig, renderKubeconfig, startKubeconfigRelay } from "@triarch/client";
import { createCa, issueCertificate } from "@triarch/pki";
import { systemPlatform as platform } from "@triarch/platform";
import { waitFor } from "@triarch/test-support";
import { json } from "./support.ts";

const directory = mkdtempSync(join(tmpdir(), "triarch-client-"));
t.teardown(() => rmSync(directory, { recursive: true }));
const validity = { nowMs: Date.now(), validityDays: 1 };
const ca = await createCa({ commonName: "ca", ...validity });
const serving = await issueCertificate(ca, {
  commonName: "api",
  dnsNames: ["localhost"],
  usages: ["server"],
  ...validity,
});
write("ca.crt", ca.certificatePem);

function write(name: string, content: string | Buffer): string {
  writeFileSync(join(directory, name), content);
  return join(directory, name);
}

function kubeconfig(cluster: object, user: object = {}): string {
  return JSON.stringify({
    "current-context": "a",
    contexts: [{ name: "a", context: { cluster: "a", user: "a" } }],
    clusters: [
      { name: "a", cluster: { "certificate-authority": "ca.crt", "tls-server-name": "localhost", ...cluster } },
    ],
    users: [{ name: "a", user }],
  });
}

/** Returns HOST:PORT. */
async function listen(t: Test, server: Server): Promise<string> {
  const sockets: Socket[] = [];
  server.on("connection", (socket) => sockets.push(socket.on("error", () => undefined)));
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.teardown(() => {
    server.close();
    for (const socket of sockets) socket.destroy();
  });
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

/** Responds with what it saw of the request. */
function echoServer(t: Test, name = "first"): Promise<string> {
  const tls = { cert: serving.certificatePem, key: serving.keyPem, requestCert: true, rejectUnauthorized: false };
  const server = createServer(tls, ({ url, headers, socket }, response) => {
    const subject = (socket as TLSSocket).getPeerX509Certificate()?.subject;
    json(response, url === "/unauthorized" ? 401 : 200, { name, url, subject, port: socket.remotePort, ...headers });
  });
  return listen(t, server);
}

async function clientOf(t: Test, content: string | Buffer) {
  const options = { clock: systemClock, rng: seededRng(1), userAgent: "test" };
  const client = await kubeClientFromFile(write("kubeconfig", content), options, { platform });
  t.teardown(() => client.close());
  return async (path = "/api"): Promise<Record<string, string>> =>
    JSON.parse(Buffer.from((await client.raw({ method: "GET", path })).body).toString()) as Record<string, string>;
}

t.test("a path prefix, tokenFile, impersonation and UTF-16", async (t) => {
  write("token", "walnut\r\n");
  const user = { tokenFile: "token", as: "jo", "as-groups": ["a", "b"], "as-user-extra": { "x/y": ["z"] } };
  const text = kubeconfig({ server: `https://${await echoServer(t)}/clusters/1/` }, user);
  const get = await clientOf(t, Buffer.from(`\ufeff${text}`, "utf16le"));
  t.has(await get(), {
    url: "/clusters/1/api",
    authorization: "Bearer walnut",
    "impersonate-user": "jo",
    "impersonate-group": "a, b",
    "impersonate-extra-x%2fy": "z",
  });
});

t.test("proxy-url and basic authentication", async (t) => {
  const server = await echoServer(t);
  const tunnels = new Set<string | undefined>();
  const proxy = createHttpServer().on("connect", (request, socket) => {
    tunnels.add(request.url);
    const upstream = connect(Number(server.split(":")[1]), "127.0.0.1").on("error", () => undefined);
    socket.write("HTTP/1.1 200 OK\r\n\r\n");
    socket
      .on("close", () => upstream.destroy())
      .pipe(upstream)
      .pipe(socket);
  });
  const cluster = { server, "proxy-url": `http://${await listen(t, proxy)}` };
  const get = await clientOf(t, kubeconfig(cluster, { username: "a", password: "b" }));
  t.has(await get(), { authorization: "Basic YTpi" });
  t.same([...tunnels], [server]);
});

t.test("a credential plugin runs once, and again after a 401", async (t) => {
  const server = await echoServer(t);
  const apiVersion = "client.authentication.k8s.io/v1";
  const script = `printf '{"apiVersion":"${apiVersion}","status":{"token":"%s"}}' "$PREFIX-$$"`;
  const exec = { apiVersion, command: "sh", args: ["-c", script], env: [{ name: "PREFIX", value: "hazel" }] };
  const get = await clientOf(t, kubeconfig({ server }, { exec }));
  const { authorization } = await get();
  t.match(authorization, /^Bearer hazel-\d+$/);
  t.has(await get("/unauthorized"), { authorization });
  t.not((await get())["authorization"], authorization);
  const missing = { apiVersion, command: "./missing", installHint: "Install it." };
  await t.rejects((await clientOf(t, kubeconfig({ server }, { exec: missing })))(), /not found\. Install it/);
});

t.test("a running client picks up a renewed certificate and a new server", async (t) => {
  const renew = async (commonName: string): Promise<void> => {
    const pair = await issueCertificate(ca, { commonName, usages: ["client"], ...validity });
    write("client.crt", pair.certificatePem);
    write("client.key", pair.keyPem);
  };
  const user = { "client-certificate": "client.crt", "client-key": "client.key" };
  await renew("old");
  const get = await clientOf(t, kubeconfig({ server: await echoServer(t) }, user));
  t.has(await get(), { subject: "CN=old" });
  await renew("new");
  await t.resolves(waitFor(async () => (await get())["subject"] === "CN=new"));
  write("kubeconfig", kubeconfig({ server: await echoServer(t, "second") }, user));
  await t.resolves(waitFor(async () => (await get())["name"] === "second"));
});

t.test("the balancer reloads on an open port and moves a handshake off a hung server", async (t) => {
  const hung = await listen(t, createTcpServer());
  const kubeconfigFile = write("balancer", kubeconfig({ server: hung }));
  const relay = await startKubeconfigRelay({ host: "127.0.0.1", port: 0, kubeconfigFile }, { platform });
  t.teardown(() => relay.close());
  const socket = connectTls({ host: "127.0.0.1", port: relay.port, ca: ca.certificatePem, servername: "localhost" });
  const handshake = once(socket, "secureConnect");
  await waitFor(() => relay.servers()[0]?.connections === 1);

  write("balancer", "a: [");
  await t.rejects(relay.reload(), /not valid YAML/);
  const extensions = [{ name: "triarch.dev/servers", extension: { servers: [hung, await echoServer(t)] } }];
  write("balancer", kubeconfig({ server: hung, extensions }));
  await relay.reload();
  await t.resolves(handshake);
  socket.destroy();
});

t.test("an edited server overrides the list of servers", async (t) => {
  const access = { servers: ["https://127.0.0.1:2"], insecureSkipTlsVerify: false };
  const text = renderKubeconfig({ cluster: "a", user: "a" }, "https://127.0.0.1:1", access);
  const edited = text.replace("server: https://127.0.0.1:1", "server: https://127.0.0.1:3");
  t.same((await parseKubeconfig(edited, "f", { platform })).servers, ["https://127.0.0.1:3"]);
});

t.test("deletions with options share a connection", async (t) => {
  const file = write("kubeconfig", kubeconfig({ server: `https://${await echoServer(t)}` }));
  const client = await kubeClientFromFile(
    file,
    { clock: systemClock, rng: seededRng(1), userAgent: "test" },
    { platform },
  );
  t.teardown(() => client.close());
  const ports = new Set<unknown>();
  for (let count = 0; count < 10; count++) {
    const { body } = await client.raw({ method: "DELETE", path: "/api", body: '{"preconditions":{}}' });
    ports.add((JSON.parse(Buffer.from(body).toString()) as { port: number }).port);
  }
  // The pool may open a second one before it has marked the first as free.
  t.ok(ports.size <= 2, `${ports.size} connections`);
});

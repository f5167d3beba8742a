import { execFile } from "node:child_process";
import { once } from "node:events";
import { createServer, type Server } from "node:http";
import { createServer as createTlsServer } from "node:https";
import { type AddressInfo, connect, type Socket } from "node:net";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { promisify } from "node:util";
import { createCa, issueCertificate } from "@triarch/pki";
import t from "tap";
import { systemPlatform as platform } from "@triarch/platform";
import { outboundAgent, type OutboundOptions, outboundRequest } from "../../src/index.ts";

const validity = { nowMs: Date.now(), validityDays: 1 };
const ca = await createCa({ commonName: "company", ...validity });
const otherCa = await createCa({ commonName: "other", ...validity });
const leaf = await issueCertificate(ca, {
  commonName: "origin",
  dnsNames: ["origin.test"],
  ipAddresses: ["127.0.0.1"],
  usages: ["server"],
  ...validity,
});

async function listen(server: Server): Promise<number> {
  const sockets: Socket[] = [];
  server.on("connection", (socket: Socket) => sockets.push(socket.on("error", () => undefined)));
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.teardown(() => {
    server.close();
    for (const socket of sockets) socket.destroy();
  });
  return (server.address() as AddressInfo).port;
}

const originPort = await listen(
  createTlsServer({ cert: leaf.certificatePem, key: leaf.keyPem }, (_, response) => response.end("origin")),
);
const plainPort = await listen(createServer((request, response) => response.end(request.url)));
const tunnels: string[] = [];
const proxyServer = createServer((request, response) => response.end(`proxied ${request.url ?? ""}`));
proxyServer.on("connect", (request, socket) => {
  if (request.url?.startsWith("silent.test")) return;
  tunnels.push(`${request.url ?? ""} ${request.headers["proxy-authorization"] ?? ""}`);
  socket.write("HTTP/1.1 200 OK\r\n\r\n");
  socket.pipe(connect(originPort, "127.0.0.1").on("error", () => undefined)).pipe(socket);
});
const proxy = `127.0.0.1:${await listen(proxyServer)}`;

async function get(url: string, options: OutboundOptions, timeoutMs = 20_000): Promise<string> {
  const agent = outboundAgent(url.startsWith("https:") ? "https:" : "http:", { env: {}, ...options, platform });
  try {
    return await text(await outboundRequest(url, { agent, signal: AbortSignal.timeout(timeoutMs) }, { platform }));
  } finally {
    agent.destroy();
  }
}

t.test("trusts `ca` alone, or `extraCa` beside the defaults", async (t) => {
  const url = `https://127.0.0.1:${originPort}/`;
  const untrusted = { code: "UNABLE_TO_GET_ISSUER_CERT_LOCALLY" };
  await t.rejects(get(url, {}), untrusted);
  t.equal(await get(url, { ca: [ca.certificatePem] }), "origin");
  t.equal(await get(url, { extraCa: [ca.certificatePem] }), "origin");
  await t.rejects(get(url, { ca: [otherCa.certificatePem], extraCa: [ca.certificatePem] }), untrusted);
});

t.test("trusts the system's CAs", { skip: process.platform !== "linux" && "needs Linux" }, async (t) => {
  const script = `import { outboundAgent, outboundRequest } from "${import.meta.resolve("../../src/index.ts")}";
    import { systemPlatform as platform } from "${import.meta.resolve("@triarch/platform")}";
    const options = { agent: outboundAgent("https:", { platform }), signal: AbortSignal.timeout(20000) };
    console.log((await outboundRequest("https://127.0.0.1:${originPort}/", options, { platform })).resume().statusCode);`;
  const env = { SSL_CERT_FILE: join(t.testdir({ "ca.pem": ca.certificatePem }), "ca.pem") };
  const { stdout } = await promisify(execFile)(process.execPath, ["--input-type=module", "-e", script], { env });
  t.equal(stdout, "200\n");
});

t.test("tunnels HTTPS through the proxy and still verifies the server", async (t) => {
  for (const env of [{ HTTPS_PROXY: `http://user:pass@${proxy}` }, { https_proxy: `user:pass@${proxy}` }]) {
    t.equal(await get("https://origin.test/", { env, ca: [ca.certificatePem] }), "origin");
    t.strictSame(tunnels.splice(0), [`origin.test:443 Basic ${btoa("user:pass")}`]);
  }
  const options = { env: { HTTPS_PROXY: proxy }, ca: [ca.certificatePem] };
  await t.rejects(get("https://wrong.test/", options), { code: "ERR_TLS_CERT_ALTNAME_INVALID" });
  await t.rejects(get("https://silent.test/", options, 50), { name: "TimeoutError" });
});

t.test("NO_PROXY takes domains, addresses and CIDRs", async (t) => {
  const routeOf = async (host: string, noProxy: string): Promise<string> => {
    const agent = outboundAgent("http:", { env: { http_proxy: proxy, NO_PROXY: noProxy }, platform });
    // Every connection goes to a local server. Only a request for a proxy carries the whole URL.
    agent.createConnection = () => connect(plainPort, "127.0.0.1");
    const response = await outboundRequest(
      `http://${host}/`,
      { agent, signal: AbortSignal.timeout(20_000) },
      { platform },
    );
    const isProxied = (await text(response)).startsWith("http://");
    agent.destroy();
    return isProxied ? "proxy" : "direct";
  };
  const cases = [
    ["a.example.test", "", "proxy"],
    ["a.example.test", "*", "direct"],
    ["a.example.test", "other.test, example.test", "direct"],
    ["example.test", "*.EXAMPLE.test", "direct"],
    ["badexample.test", "example.test", "proxy"],
    ["example.test:81", "example.test:81", "direct"],
    ["example.test:82", "example.test:81", "proxy"],
    ["192.0.2.127", "192.0.2.70/26", "direct"],
    ["192.0.2.128", "192.0.2.70/26", "proxy"],
    ["192.0.2.1", "0.0.0.0/0", "direct"],
    ["[2001:db8::1]", "2001:db8::1", "direct"],
    ["127.0.0.9", "", "direct"],
    ["localhost", "", "direct"],
    ["hook.default.svc", "", "direct"],
  ] as const;
  for (const [host, noProxy, route] of cases) t.equal(await routeOf(host, noProxy), route, `${host} with ${noProxy}`);
  t.equal(await get("http://origin.test/a", { env: { HTTP_PROXY: proxy } }), "proxied http://origin.test/a");
});

t.test("an unusable proxy is rejected without showing its password", async (t) => {
  for (const value of ["socks5://user:secret@host", "http://user:secret@"]) {
    const create = (): unknown => outboundAgent("https:", { env: { HTTPS_PROXY: value }, platform });
    t.throws(create, { failure: { code: "invalidProxy" }, message: /^(?!.*secret)HTTPS_PROXY/ });
  }
});

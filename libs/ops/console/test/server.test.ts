// The server's access control. The kubeconfig names a closed port on loopback.
import { once } from "node:events";
import { mkdtempDisposable, writeFile } from "node:fs/promises";
import { request, type IncomingMessage } from "node:http";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import t from "tap";
import { WebSocket } from "ws";
import { sessionRejectedCode, socketProtocol } from "@triarch/console-model";
import { FakeClock } from "@triarch/test-support";
import { startConsole } from "../src/index.ts";
import { linkLifetimeMs, Sessions } from "../src/server/sessions.ts";

const folder = await mkdtempDisposable(join(tmpdir(), "triarch-console-"));
for (const name of ["page.html", "page.js", "page.css", "icon.svg"])
  await writeFile(join(folder.path, `console-${name}`), name);
const kubeconfig = join(folder.path, "kubeconfig");
await writeFile(
  kubeconfig,
  JSON.stringify({
    "current-context": "test",
    contexts: [{ name: "test", context: { cluster: "test", user: "test" } }],
    clusters: [{ name: "test", cluster: { server: "https://127.0.0.1:1" } }],
    users: [{ name: "test", user: { token: "unused" } }],
  }),
);
const options = { target: { dataDir: ".", kubeconfig }, backups: {}, port: 0, assetsFolder: folder.path };
const running = await startConsole(options);
const { origin, port } = new URL(running.newLink());
t.teardown(async () => {
  await running.close();
  await folder.remove();
});

async function send(path: string, headers: Record<string, string>, body?: object) {
  const method = body === undefined ? "GET" : "POST";
  const sent = request(`${origin}${path}`, { method, headers: { "content-type": "application/json", ...headers } });
  const [response] = (await once(sent.end(JSON.stringify(body)), "response")) as [IncomingMessage];
  return { status: response.statusCode, headers: response.headers, body: await text(response) };
}

const newLink = (): string => running.newLink().split("=")[1] ?? "";
const signIn = async (): Promise<string> =>
  (JSON.parse((await send("/session", { origin }, { link: newLink() })).body) as { session: string }).session;
const connect = (session: string, from = origin) =>
  new WebSocket(`ws://127.0.0.1:${port}/live`, [socketProtocol, session], { origin: from });

async function responseTo(socket: WebSocket, message: object): Promise<unknown> {
  socket.send(JSON.stringify(message));
  for (;;) {
    const response = JSON.parse(String((await once(socket, "message"))[0])) as { type: string };
    if (response.type !== "heartbeat") return response;
  }
}

t.test("it responds only under a loopback name, and only to its own page", async (t) => {
  t.match(await send("/", {}), {
    status: 200,
    body: "page.html",
    headers: { "content-security-policy": /^default-src 'none'/ },
  });
  t.match(await send("/", { host: "localhost:8000" }), { status: 200 }, "through a tunnel");
  for (const host of ["rebound.example", `localhost.example:${port}`, `127.0.0.1.example`])
    t.match(await send("/", { host }), { status: 403 }, host);
  const link = newLink();
  for (const from of [
    {},
    { origin: "null" },
    { origin: "http://127.0.0.1:1" },
    { origin: "https://example.com" },
  ] as Record<string, string>[])
    t.match(await send("/session", from, { link }), { status: 403 });
  t.match(await send("/session", { origin }, { link }), { status: 200 }, "those attempts did not use the link up");
  t.match(await send("/session", { origin }, { link }), { status: 401 });
  t.match(await send("/session", { origin }, { link: [link] }), { status: 401 });
  t.match(await send("/../kubeconfig", {}), { status: 404 });
});

t.test("the socket needs a session and the page's origin", async (t) => {
  t.equal((await once(connect(newLink()), "close"))[0], sessionRejectedCode, "a link is no session");
  await t.rejects(once(connect(await signIn(), "https://example.com"), "open"), /403/);
});

t.test("a link expires", async (t) => {
  const clock = new FakeClock();
  const sessions = new Sessions(clock);
  const [early, late] = [sessions.invite(), sessions.invite()];
  clock.advance(linkLifetimeMs);
  t.ok(sessions.has(sessions.exchange(early) ?? ""));
  clock.advance(1);
  t.equal(sessions.exchange(late), undefined);
});

t.test("messages are validated and bounded", async (t) => {
  const socket = connect(await signIn());
  await once(socket, "open");
  const start = (action: object) => responseTo(socket, { type: "start", id: 1, action, confirmation: "" });
  for (const file of ["../up.db", "/etc/cron.db", ".hidden.db", "-flag.db", "s3://bucket/a.db", "kubeconfig"])
    t.match(await start({ kind: "save", file }), { problem: { code: "usage" } }, file);
  t.match(await start({ kind: "cordon", node: "../secrets", isOn: true }), { problem: { code: "usage" } });
  t.match(await start({ kind: "drill", name: "leader-kill" }), { problem: { code: "notConfirmed" } });
  const subscribe = (id: number) => responseTo(socket, { type: "subscribe", id, topic: "jobs", params: {} });
  for (let id = 0; id < 32; id++) await subscribe(id);
  t.match(await subscribe(32), { problem: { message: "32 subscriptions" } });
  socket.send('{"type":"subscribe","id":1,"topic":"constructor"}');
  t.equal((await once(socket, "close"))[0], 1008);
});

t.test("it explains a cluster of which no server responds", async (t) => {
  const socket = connect(await signIn());
  await once(socket, "open");
  t.match(await responseTo(socket, { type: "subscribe", id: 1, topic: "overview", params: {} }), {
    value: { isAdministrator: false, headline: "No server responds", servers: [{ role: "unreachable" }] },
  });
  socket.close();
});

t.test("a taken port and a missing kubeconfig fail with a remedy", async (t) => {
  await t.rejects(startConsole({ ...options, port: Number(port) }), {
    message: /cannot listen/,
    remedy: /--port/,
  });
  const target = { dataDir: ".", kubeconfig: join(folder.path, "absent") };
  await t.rejects(startConsole({ ...options, target }), { message: /cannot use/, remedy: String });
});

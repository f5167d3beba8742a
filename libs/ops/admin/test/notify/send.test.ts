import { once } from "node:events";
import { createServer, type IncomingMessage } from "node:http";
import { createServer as createTcpServer, type AddressInfo, type Server } from "node:net";
import { text } from "node:stream/consumers";
import t, { type Test } from "tap";
import { utf8 } from "@triarch/base";
import { parseReceivers } from "@triarch/host-files";
import { systemPlatform } from "@triarch/platform";
import { sendMessage } from "../../src/notifier/send.ts";
import { firingNotice } from "../../src/notify/notice-text.ts";
import type { Message } from "../../src/notify/payloads.ts";

const hostile = "Größe <!channel> ``` @all\r\nBcc: x@example.test";
const problems = [{ message: hostile, remedy: "run `triarch status`" }];
const message: Message = {
  ...firingNotice({ cluster: "abc123", server: "s1" }, [{ sinceMs: 1e12, problems }], 1e12),
  cluster: "abc123",
  incidentId: "i-s1",
  code: "member",
  key: "quorum",
  sinceMs: 1e12,
};

async function listen(t: Test, server: Server): Promise<string> {
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.teardown(() => void server.close());
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

function send(url: string, sent = message, platform = systemPlatform): Promise<void> {
  return sendMessage(platform, parseReceivers("notify", utf8(url))[0]!, sent);
}

async function received(t: Test, url: string, sent = message) {
  const { promise, resolve } = Promise.withResolvers<{ request: IncomingMessage; body: string }>();
  const server = createServer((request, response) => {
    void text(request).then((body) => resolve({ request, body }) ?? response.end());
  });
  await send(url.replace("HOST", await listen(t, server)), sent);
  return promise;
}

t.test("a webhook gets version 4 of Alertmanager's format", async (t) => {
  const { request, body } = await received(t, "http://ops:p%40ss@HOST/hook?key=1");
  t.match(request, { method: "POST", url: "/hook?key=1", headers: { authorization: `Basic ${btoa("ops:p@ss")}` } });
  const labels = { alertname: "TriarchProblem", cluster: "abc123", code: "member", severity: "critical" };
  const alert = { status: "firing", labels, startsAt: "2001-09-09T01:46:40.000Z", endsAt: "0001-01-01T00:00:00Z" };
  t.has(JSON.parse(body), { version: "4", status: "firing", commonLabels: labels, alerts: [alert] });
  const over = await received(t, "http://HOST/", { ...message, kind: "resolved", atMs: 1e12 + 1_000 });
  t.has(JSON.parse(over.body), { status: "resolved", alerts: [{ labels, endsAt: "2001-09-09T01:46:41.000Z" }] });
});

t.test("ntfy gets the title as a parameter", async (t) => {
  const { request, body } = await received(t, "ntfy+http://:tk_1@HOST/shop?priority=max");
  const { pathname, searchParams } = new URL(request.url ?? "", "http://host");
  t.same(
    [pathname, Object.fromEntries(searchParams)],
    ["/shop", { priority: "max", title: message.title, tags: "warning" }],
  );
  t.equal(request.headers.authorization, `Basic ${btoa(":tk_1")}`);
  t.equal(body, message.text);
});

t.test("a tenant's text stays text", async (t) => {
  const { text: chat } = JSON.parse((await received(t, "slack+http://HOST/hook")).body) as { text: string };
  t.match(chat, /^```\n[^]*&lt;!channel&gt;[^]*\n```$/);
  t.equal(chat.split("```").length, 3, "it cannot leave the code block");
  t.notMatch(message.title, /[\r\n]/);
});

t.test("a failure names its cause and no secret", async (t) => {
  const host = await listen(
    t,
    createServer((request, response) => response.writeHead(Number(request.url?.slice(1, 4))).end(request.url)),
  );
  await t.rejects(send(`http://${host}/403/secret`), { message: /^HTTP 403$/ });
  await t.rejects(send(`http://${host}/302/secret`), { message: /redirect is not followed/ });
});

t.test("a receiver that never responds is given up", async (t) => {
  let closed = 0;
  const silent = createTcpServer((socket) => socket.resume().on("close", () => closed++));
  const host = await listen(t, silent);
  for (const url of [`http://${host}/`, `smtp://${host}?to=ops@example.test`]) {
    const limit = new AbortController();
    const platform = { ...systemPlatform, timers: { ...systemPlatform.timers, timeout: () => limit.signal } };
    const sending = send(url, message, platform);
    const [socket] = (await once(silent, "connection")) as [NodeJS.EventEmitter];
    const closing = once(socket, "close");
    limit.abort();
    await t.rejects(sending, { message: "no response in 10 s" });
    await closing;
  }
  t.equal(closed, 2);
});

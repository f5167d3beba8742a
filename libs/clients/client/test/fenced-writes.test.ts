import t from "tap";
import { fencedResponseHeader, fencingTokenHeader } from "@triarch/apimachinery";
import { seededRng } from "@triarch/base";
import { createKubeClient, resourceRefs } from "@triarch/client";
import { systemPlatform as platform } from "@triarch/platform";
import { fakeServer, json, skippingClock } from "./support.ts";

const pod = { metadata: { namespace: "default", name: "a" } };

t.test("a fenced write passes over a server of an earlier release, and is never sent without its fence", async (t) => {
  const earlier = await fakeServer((_request, response) => json(response, 403, { message: "forbidden path" }));
  const current = await fakeServer((request, response) => {
    response.setHeader(fencedResponseHeader, "true");
    json(response, request.headers[fencingTokenHeader] === "token" && request.method === "POST" ? 201 : 404, pod);
  });
  const access = { servers: [earlier.url, current.url], insecureSkipTlsVerify: false };
  const clock = skippingClock();
  const options = { access, clock, rng: seededRng(1), userAgent: "test", requestTimeoutMs: 60_000 };
  const client = createKubeClient(options, { platform });
  t.teardown(() => Promise.all([client.close(), earlier.kill(), current.kill()]));
  const fenced = client.fenced(() => "token");
  for (let i = 0; i < 10; i++) t.same(await fenced.create(resourceRefs.pods, pod), pod);
  await t.rejects(fenced.update(resourceRefs.pods, pod), { code: 404 }, "the 404 of a server that fences is final");
  client.setServers([earlier.url]);
  // The third attempt passes the deadline.
  earlier.handle = (_request, response) => {
    clock.skip(20_000);
    json(response, 403, { message: "forbidden path" });
  };
  await t.rejects(fenced.create(resourceRefs.pods, pod), { notSent: true, message: /does not support fenced writes/ });
  t.strictSame(
    earlier.seen.filter((line) => !line.includes(" /fenced/")),
    [],
  );
});

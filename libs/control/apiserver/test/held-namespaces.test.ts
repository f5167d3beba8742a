import t from "tap";
import { waitFor } from "@triarch/test-support";
import { pod, startTestServer } from "./support/test-server.ts";

t.test("no pod of a held namespace gets a node until the label is removed", async (t) => {
  const server = await startTestServer();
  t.teardown(() => server.close());
  const { call } = server;
  const namespace = "/api/v1/namespaces/copy";
  const binding = { metadata: { name: "p" }, target: { name: "n1" } };
  const rejected = { statusCode: 403, text: "kubectl label namespace copy triarch.dev/held-" };
  await call("POST", "/api/v1/namespaces", { metadata: { name: "copy", labels: { "triarch.dev/held": "true" } } });
  t.equal((await call("POST", `${namespace}/pods`, pod("p"))).statusCode, 201);
  t.match(await call("POST", `${namespace}/pods`, pod("pinned", { nodeName: "n1" })), rejected);
  t.match(await call("POST", `${namespace}/pods/p/binding`, binding), rejected);
  t.match(await call("POST", `${namespace}/bindings`, binding), rejected);

  // The manual's way past a webhook that is held too.
  const release = { metadata: { labels: { "triarch.dev/held": null } } };
  await call("PATCH", `${namespace}/status`, release, { "content-type": "application/merge-patch+json" });
  await waitFor(async () => (await call("POST", `${namespace}/pods/p/binding`, binding)).statusCode === 201, {
    what: "a binding",
  });
});

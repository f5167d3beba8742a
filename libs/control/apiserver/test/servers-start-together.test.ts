// Regression: a server exited at start-up when another server had allocated the `kubernetes` service's address but had
// not yet stored the Service.
import t from "tap";
import { systemClock } from "@triarch/base";
import { memoryStore } from "@triarch/etcd-server";
import { startTestServer } from "./support/test-server.ts";

t.test("several servers that start on an empty store at once all serve", async (t) => {
  const memory = memoryStore({ clock: systemClock });
  const servers = await Promise.all([1, 2, 3].map(() => startTestServer({ memory })));
  for (const server of servers) {
    t.equal((await server.call("GET", "/api/v1/namespaces/default/services/kubernetes")).statusCode, 200);
  }
  for (const server of servers) await server.close();
});

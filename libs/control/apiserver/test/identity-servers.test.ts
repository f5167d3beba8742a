// The servers of a cluster share one signing key, so each accepts the others' service account tokens.
import t from "tap";
import { systemClock } from "@triarch/base";
import { memoryStore } from "@triarch/etcd-server";
import { createSigningKey } from "@triarch/pki";
import { startTestServer } from "./support/test-server.ts";

const accounts = "/api/v1/namespaces/default/serviceaccounts";
const review = "/apis/authentication.k8s.io/v1/tokenreviews";

t.test("a token from one server is valid on another only with the same key", async (t) => {
  const memory = memoryStore({ clock: systemClock });
  const serviceAccountKeyPem = await createSigningKey();
  const [first, second, foreign] = await Promise.all([
    startTestServer({ memory, serviceAccountKeyPem }),
    startTestServer({ memory, serviceAccountKeyPem }),
    startTestServer({ memory }),
  ]);
  t.teardown(() => Promise.all([first, second, foreign].map((server) => server.close())));
  await first.call("POST", accounts, { metadata: { name: "robot" } });
  const issued = await first.call("POST", `${accounts}/robot/token`, { spec: {} });
  const { token } = issued.body["status"] as { readonly token: string };
  // The account was just created through another server, so a cache miss must fall back to the store.
  t.match((await second.call("POST", review, { spec: { token } })).body, {
    status: { authenticated: true, user: { username: "system:serviceaccount:default:robot" } },
  });
  t.match((await foreign.call("POST", review, { spec: { token } })).body, {
    status: { error: /invalid bearer token/ },
  });
  await second.call("DELETE", `${accounts}/robot`);
  t.match((await second.call("POST", review, { spec: { token } })).body, { status: { error: /invalidated/ } });
});

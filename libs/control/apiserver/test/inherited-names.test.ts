// Names that every JavaScript object inherits get the same treatment as any other unknown name.
import t from "tap";
import { startTestServer } from "./support/test-server.ts";

const server = await startTestServer();
t.teardown(() => server.close());
const namespace = "/api/v1/namespaces/default";

const requests: Record<string, (word: string) => Parameters<typeof server.call>> = {
  "a Secret's type": (type) => ["POST", `${namespace}/secrets`, { metadata: { generateName: "s-" }, type }],
  "a component": (word) => ["GET", `/api/v1/componentstatuses/${word}`],
  "a subresource": (word) => ["GET", `${namespace}/serviceaccounts/default/${word}`],
  "a selected field": (word) => ["GET", `${namespace}/pods?fieldSelector=${word}=x`],
  "an accepted type": (accept) => ["GET", `${namespace}/pods`, undefined, { accept }],
  "a content type": (word) => [
    "POST",
    `${namespace}/configmaps`,
    { metadata: { name: "c" } },
    { "content-type": word },
  ],
  "a selector's operator": (operator) => [
    "POST",
    "/apis/policy/v1/namespaces/default/poddisruptionbudgets",
    { metadata: { name: "b" }, spec: { selector: { matchExpressions: [{ key: "k", operator }] } } },
  ],
  "a CEL identifier": (expression) => [
    "POST",
    "/apis/admissionregistration.k8s.io/v1/validatingadmissionpolicies",
    {
      metadata: { name: "p" },
      spec: {
        matchConstraints: {
          resourceRules: [{ apiGroups: [""], apiVersions: ["v1"], operations: ["CREATE"], resources: ["pods"] }],
        },
        validations: [{ expression }],
      },
    },
  ],
};

for (const [what, request] of Object.entries(requests)) {
  t.test(what, async (t) => {
    const expected = (await server.call(...request("unknown"))).statusCode;
    t.ok(expected < 500);
    for (const word of ["constructor", "toString", "__proto__"])
      t.equal((await server.call(...request(word))).statusCode, expected, word);
  });
}

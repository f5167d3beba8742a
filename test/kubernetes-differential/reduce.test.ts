// The reducer keeps what a difference needs, and nothing else.
import t from "tap";
import { type Case, caseText, reduce } from "../../tools/kubernetes/compare/differential/reduce.ts";
import { edited, listAt, valueAt } from "../../tools/kubernetes/compare/documents.ts";

const head = { apiVersion: "v1", kind: "Widget" };
const parts = [{ mode: "Fast" }, { mode: "Odd", size: 2 }, { mode: "Slow" }];
const object = { ...head, metadata: { name: "w", labels: { a: "b" } }, spec: { size: 1, parts } };
const hasOddPart = ({ object, updates }: Case): Promise<boolean> => {
  const sent = edited(
    object,
    updates.flatMap(({ edits }) => edits),
  );
  return Promise.resolve(listAt(sent, "spec", "parts").some((part) => valueAt(part, ["mode"]) === "Odd"));
};

t.test("a create shrinks to the field that differs", async (t) => {
  const reduced = await reduce({ object, updates: [], encoding: "protobuf" }, hasOddPart, 100);
  const small = { ...head, metadata: { name: "w" }, spec: { parts: [{ mode: "Odd" }] } };
  t.strictSame(reduced, { object: small, updates: [], encoding: "json" });
});

t.test("an update loses earlier updates, other edits and parts of its values", async (t) => {
  const size = { path: ["spec", "size"], value: 2 };
  const updates = [
    { subresource: "status", edits: [size] },
    { subresource: "", edits: [size, { path: ["spec", "parts"], value: parts }] },
  ];
  t.strictSame(caseText(await reduce({ object, updates, encoding: "json" }, hasOddPart, 100)), [
    'create {"apiVersion":"v1","kind":"Widget","metadata":{"name":"w"}}',
    'update spec.parts = [{"mode":"Odd"}]',
  ]);
});

t.test("the attempts are bounded, and an encoding that matters stays", async (t) => {
  let attempts = 0;
  const onlyProtobuf = ({ encoding }: Case): Promise<boolean> =>
    Promise.resolve(++attempts > 0 && encoding === "protobuf");
  const reduced = await reduce({ object, updates: [], encoding: "protobuf" }, onlyProtobuf, 1);
  t.equal(attempts, 1);
  t.strictSame(reduced, { object, updates: [], encoding: "protobuf" });
});

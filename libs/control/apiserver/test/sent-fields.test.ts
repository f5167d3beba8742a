import t from "tap";
import { childOf, deepCopy, type MutableObject } from "@triarch/apimachinery";
import {
  applyFields,
  changedFieldsInStages,
  lazyObject,
  parseAhead,
  sentFields,
} from "../src/large-objects/sent-fields.ts";
import { runStages } from "../src/request/pause.ts";

const original = {
  metadata: { name: "p", labels: { a: "b" }, finalizers: ["f"], managedFields: [{ manager: "m" }] },
  spec: { containers: Array.from({ length: 1_201 }, (_, i) => ({ name: `c${i}`.padEnd(60, "x") })), priority: 1 },
  status: { phase: "Pending" },
};
const noPause = (): undefined => undefined;

const edits: Readonly<Record<string, readonly [changedFields: number, (object: MutableObject) => unknown]>> = {
  "only reading": [0, (object) => JSON.stringify(object)],
  "a field beside a long list": [1, (object) => (childOf(object, "spec")["priority"] = 2)],
  "the name, with unread labels": [1, (object) => (childOf(object, "metadata")["name"] = "q")],
  "a label": [1, (object) => (childOf(childOf(object, "metadata"), "labels")["c"] = "d")],
  "the first annotation": [1, (object) => (childOf(childOf(object, "metadata"), "annotations")["c"] = "d")],
  "removed fields": [2, (object) => delete childOf(object, "metadata")["finalizers"] && delete object["status"]],
};

for (const [name, [changedFields, edit]] of Object.entries(edits)) {
  t.test(`the worker's object follows the main thread's: ${name}`, async (t) => {
    const expected = deepCopy(original);
    edit(expected);
    for (const isParsedAhead of [false, true]) {
      const own = deepCopy(original);
      const fields = sentFields(own);
      const remote = lazyObject(fields);
      if (isParsedAhead) await runStages(parseAhead(fields, remote), noPause);
      edit(remote);
      const changes = await runStages(changedFieldsInStages(fields, remote), noPause);
      applyFields(own, changes);
      t.strictSame(own, expected);
      t.equal(changes.size, changedFields);
    }
  });
}

// The generator, on a kind that triarch does not have: everything that it knows comes from the OpenAPI and the seeds.
import { exactJson, type JsonObject } from "@triarch/apimachinery";
import { seededRng } from "@triarch/base";
import t from "tap";
import { edited, listAt, pathText, valueAt } from "../../tools/kubernetes/compare/documents.ts";
import { collectExamples } from "../../tools/kubernetes/compare/generate/examples.ts";
import { createMutator } from "../../tools/kubernetes/compare/generate/mutator.ts";
import { readSeeds } from "../../tools/kubernetes/compare/generate/seeds.ts";
import { plausibleValue, type Source } from "../../tools/kubernetes/compare/generate/values.ts";
import { widget, widgetShapes as shapes } from "./widgets.ts";

const root = shapes.rootOf("example.com/v1", "Widget");
const seeds = [
  { object: edited(widget, [{ path: ["spec", "schedule"], value: "* * * * *" }]), isValid: true },
  { object: edited(widget, [{ path: ["spec", "schedule"], value: "never" }]), isValid: false },
];
const sourceOf = (seed: number): Source => ({ shapes, examples: collectExamples(shapes, seeds), rng: seededRng(seed) });

function mutations(seed: number, subresource = ""): readonly JsonObject[] {
  const mutate = createMutator(sourceOf(seed), root);
  return Array.from({ length: 300 }, () => edited(widget, mutate(widget, subresource)));
}

t.test("a seed determines the objects", async (t) => {
  t.equal(exactJson(mutations(1)), exactJson(mutations(1)));
  t.not(exactJson(mutations(1)), exactJson(mutations(2)));
});

t.test("a plausible value has the required fields, and only listed choices", async (t) => {
  const source = sourceOf(1);
  const parts = Array.from({ length: 200 }, () => listAt(plausibleValue(source, root), "spec", "parts")).flat();
  t.ok(parts.length > 20);
  t.same(new Set(parts.map((part) => valueAt(part, ["mode"]))), new Set(["Fast", "Slow"]));
});

t.test("edits reach every field, with valid and invalid values", async (t) => {
  const objects = mutations(1);
  const valuesAt = (...path: (string | number)[]): unknown[] => objects.map((object) => valueAt(object, path));
  t.ok(valuesAt("spec", "schedule").includes("* * * * *"), "a value of a valid seed");
  t.ok(valuesAt("spec", "schedule").includes("never"), "a value of an invalid seed");
  t.ok(valuesAt("spec", "size").some((size) => typeof size === "number" && size < 0));
  t.ok(valuesAt("spec", "size").includes(undefined), "a required field is removed");
  t.ok(valuesAt("spec", "parts", 0, "parts", 0, "mode").includes("Fast"), "a recursive type");
  t.same(new Set(valuesAt("kind")), new Set(["Widget"]));
});

t.test("most edits of a status update are in the status", async (t) => {
  const withStatus = (subresource: string): number => mutations(1, subresource).filter((o) => "status" in o).length;
  t.ok(withStatus("status") > 240);
  t.ok(withStatus("") < 60);
});

t.test("an edit creates parents, appends and removes, and leaves its input alone", async (t) => {
  const object = { a: [1, 2], b: 1 };
  const edits = [
    { path: ["a", 0] },
    { path: ["a", 5], value: 3 },
    { path: ["c", 0, "d"], value: null },
    { path: ["x", "y"] },
  ];
  t.strictSame(edited(object, edits), { a: [2, 3], b: 1, c: [{ d: null }] });
  t.strictSame(object, { a: [1, 2], b: 1 });
  t.equal(pathText(["c", 0, "d"]), "c[0].d");
});

t.test("the seeds have creates and updates, valid and invalid, and no namespace", async (t) => {
  const all = readSeeds();
  t.equal(new Set(all.map(({ isValid, update }) => `${isValid} ${update?.subresource ?? "create"}`)).size, 6);
  t.notOk(all.some(({ object }) => valueAt(object, ["metadata", "namespace"]) !== undefined));
});

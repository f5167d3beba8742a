// The run of one kind against two small servers in memory, of which one has a planted fault.
import type { JsonObject } from "@triarch/apimachinery";
import { seededRng } from "@triarch/base";
import t from "tap";
import type { ApiRequest, Send } from "../../tools/kubernetes/compare/client.ts";
import { type Outcome, runKind } from "../../tools/kubernetes/compare/differential/kind-run.ts";
import { isObject, stringAt, valueAt } from "../../tools/kubernetes/compare/documents.ts";
import { collectExamples } from "../../tools/kubernetes/compare/generate/examples.ts";
import { widget, widgetShapes as shapes } from "./widgets.ts";

function widgetServer(sizeMin: number): { send: Send; stored: Set<string>; writes: ApiRequest[] } {
  const [stored, writes] = [new Set<string>(), [] as ApiRequest[]];
  const respond = (request: ApiRequest): readonly [number, JsonObject] => {
    const { method, path, body } = request;
    if (method === "DELETE") stored.delete(decodeURIComponent(path.replace(/.*\/|\?.*/g, "")));
    if (body instanceof Uint8Array || !isObject(body) || method === "PATCH") return [404, {}];
    const size = valueAt(body, ["spec", "size"]);
    if (typeof size !== "number" || size < sizeMin) return [422, { details: { causes: [{ field: "spec.size" }] } }];
    if (path.endsWith("?dryRun=All")) return [200, body];
    if (method === "POST") stored.add(stringAt(body, "metadata", "name"));
    writes.push(request);
    return [200, body];
  };
  const send: Send = (request) => {
    const [status, body] = respond(request);
    return Promise.resolve({ status, body, warnings: [] });
  };
  return { send, stored, writes };
}

function run(kubernetes: Send, triarch: Send, apiVersion = "example.com/v1"): Promise<readonly Outcome[]> {
  const resource = { apiVersion, name: "widgets", kind: "Widget", namespaced: false, verbs: ["update"], entry: {} };
  const seeds = [{ object: widget, isValid: true }];
  const anyGroup = { ...shapes, rootOf: () => shapes.rootOf("example.com/v1", "Widget") };
  const source = { shapes: anyGroup, examples: collectExamples(shapes, seeds), rng: seededRng(1) };
  const target = { servers: { kubernetes, triarch }, resource };
  return runKind({ target, source, objects: 600, seeds, bases: [widget], subresources: ["status"] });
}

t.test("equal servers do not differ, and nothing stays stored", async (t) => {
  const [left, right] = [widgetServer(0), widgetServer(0)];
  const outcomes = await run(left.send, right.send);
  t.equal(outcomes.length, 600);
  t.strictSame(
    outcomes.flatMap(({ differences }) => differences),
    [],
  );
  t.same(
    new Set(outcomes.map((outcome) => outcome.case.updates.at(-1)?.subresource)),
    new Set([undefined, "", "status"]),
  );
  t.ok(left.writes.length > 0);
  t.strictSame([...left.stored, ...right.stored], []);
  t.notOk(
    outcomes.some(({ exchange }) => exchange.encoding === "protobuf"),
    "the encoder lacks the kind",
  );
});

t.test("a limit that is off by one is found", async (t) => {
  const outcomes = await run(widgetServer(0).send, widgetServer(1).send);
  const differing = outcomes.filter(({ differences }) => differences.length > 0);
  t.same(new Set(differing.map(({ exchange }) => valueAt(exchange.sent, ["spec", "size"]))), new Set([0]));
});

t.test("a generated webhook or APIService is never stored", async (t) => {
  const server = widgetServer(0);
  await run(server.send, widgetServer(0).send, "admissionregistration.k8s.io/v1");
  t.strictSame([...new Set(server.writes.map(({ body }) => body))], [widget]);
});

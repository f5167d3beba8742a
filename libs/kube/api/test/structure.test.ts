import t from "tap";
import * as fc from "fast-check";
import {
  checkStructure,
  decodingErrorText,
  foldRepeated,
  inTextOrder,
  jsonDepthMax,
  JsonSyntaxError,
  parseJson,
  prune,
  readStructure,
  typeNameOfKind,
} from "@triarch/api";
import type { JsonObject, JsonValue } from "@triarch/apimachinery";
import { scanJson } from "../src/structure/json-scanner.ts";
import { exchanges, mutated } from "./recorded.ts";

const pod = "io.k8s.api.core.v1.Pod";
const textOf = (typeName: string, object: JsonObject, strict = true): string | undefined =>
  decodingErrorText(checkStructure(typeName, object), strict);

t.test("unknown fields are found with their path, and rejected only in strict mode", async (t) => {
  const object = {
    metadata: { labels: { any: "x" }, nme: "p" },
    spec: { containers: [{ name: "a" }, { name: "b", img: 1 }] },
  };
  t.equal(
    textOf(pod, object),
    'strict decoding error: unknown field "metadata.nme", unknown field "spec.containers[1].img"',
  );
  t.equal(textOf(pod, object, false), undefined);
  t.same(prune(pod, object)["metadata"], { labels: { any: "x" } });
});

t.test("the first wrong type in the document is reported with Kubernetes' message", async (t) => {
  t.equal(
    textOf(pod, { spec: { containers: [{ name: 7, image: 8 }] } }),
    "json: cannot unmarshal number into Go struct field Container.spec.containers.name of type string",
  );
  t.equal(
    textOf(pod, { spec: { containers: {} } }),
    "json: cannot unmarshal object into Go struct field PodSpec.spec.containers of type []v1.Container",
  );
  t.equal(
    textOf(pod, { spec: { volumes: [{ configMap: "x" }] } }),
    "json: cannot unmarshal string into Go struct field Volume.spec.volumes.VolumeSource.configMap of type v1.ConfigMapVolumeSource",
  );
  t.equal(
    textOf("io.k8s.api.apps.v1.StatefulSet", { spec: { volumeClaimTemplates: [{ kind: 7 }] } }),
    "json: cannot unmarshal number into Go struct field PersistentVolumeClaim.spec.volumeClaimTemplates.TypeMeta.kind of type string",
  );
  t.equal(
    textOf("io.k8s.api.apps.v1.Deployment", { spec: { replicas: 2_147_483_648 } }),
    "json: cannot unmarshal number 2147483648 into Go struct field DeploymentSpec.spec.replicas of type int32",
  );
  t.equal(
    textOf(pod, { spec: { restartPolicy: true } }),
    "json: cannot unmarshal bool into Go struct field PodSpec.spec.restartPolicy of type v1.RestartPolicy",
  );
  t.equal(textOf("io.k8s.api.core.v1.Secret", { data: { a: "AAECx" } }), "illegal base64 data at input byte 4");
  t.match(textOf(pod, { spec: { containers: [{ resources: { limits: { cpu: "x" } } }] } }), /^quantities must match/);
  t.equal(
    textOf("io.k8s.api.coordination.v1.Lease", { spec: { renewTime: "2026-01-01T00:00:00Z" } }),
    'parsing time "2026-01-01T00:00:00Z" as "2006-01-02T15:04:05.000000Z07:00": cannot parse "Z" as ".000000"',
  );
  t.equal(
    textOf(pod, { metadata: { creationTimestamp: "2026-13-01T00:00:00Z" } }),
    'parsing time "2026-13-01T00:00:00Z": month out of range',
  );
});

t.test("Go's type names for strings, list items and maps", async (t) => {
  const typeOf = (typeName: string, object: JsonObject): string =>
    / of type (.*)$/.exec(textOf(typeName, object) ?? "")?.[1] ?? "";
  const policy = "io.k8s.api.networking.v1.NetworkPolicySpec";
  t.equal(typeOf(policy, { policyTypes: "Ingress" }), "[]v1.PolicyType");
  t.equal(typeOf(policy, { policyTypes: [7] }), "v1.PolicyType");
  t.equal(typeOf("io.k8s.api.resource.v1.Device", { attributes: [] }), "map[v1.QualifiedName]v1.DeviceAttribute");
  t.equal(typeOf("io.k8s.api.resource.v1.Device", { attributes: { a: 7 } }), "v1.DeviceAttribute");
  t.equal(typeOf("io.k8s.apimachinery.pkg.apis.meta.v1.OwnerReference", { uid: 7 }), "types.UID");
  t.equal(typeOf("io.k8s.api.core.v1.ResourceRequirements", { limits: [] }), "v1.ResourceList");
});

t.test("the canonical form is what a Go struct writes", async (t) => {
  const given: JsonObject = {
    kind: "Pod",
    metadata: { name: "p", labels: {}, generation: 0, creationTimestamp: "2026-01-01T02:00:00.9+02:00" },
    spec: {
      containers: [{ name: "c", tty: false, args: [], resources: { requests: { memory: "1024Mi", cpu: 0.5 } } }],
      activeDeadlineSeconds: 0,
      nodeName: "",
      hostAliases: null,
    },
  };
  t.same(prune(pod, given), {
    kind: "Pod",
    metadata: { name: "p", creationTimestamp: "2026-01-01T00:00:00Z" },
    spec: {
      containers: [{ name: "c", resources: { requests: { memory: "1Gi", cpu: "500m" } } }],
      activeDeadlineSeconds: 0,
    },
    status: {},
  });
  t.same(prune("io.k8s.api.rbac.v1.Role", {}), { metadata: {}, rules: null }, "no omitempty");
  t.same(prune("io.k8s.api.core.v1.Event", {})["eventTime"], null, "a time that was never set");
  t.same(
    Object.keys(
      prune("io.k8s.api.core.v1.ConfigMap", { data: { z: "1" }, metadata: {}, apiVersion: "v1", kind: "ConfigMap" }),
    ),
    ["kind", "apiVersion", "metadata", "data"],
  );
});

t.test(
  "lists and references that Go writes as null are null, maps are written in the order of their keys",
  async (t) => {
    t.strictSame(prune("io.k8s.api.discovery.v1.EndpointSlice", { addressType: "IPv4", ports: [] }), {
      metadata: {},
      addressType: "IPv4",
      endpoints: null,
      ports: [],
    });
    const source = { kind: "Bucket", name: "b" };
    const ingress = prune("io.k8s.api.networking.v1.Ingress", { spec: { defaultBackend: { resource: source } } });
    t.strictSame(ingress["spec"], { defaultBackend: { resource: { apiGroup: null, ...source } } });
    const service = prune("io.k8s.kube-aggregator.pkg.apis.apiregistration.v1.ServiceReference", { port: 0 });
    t.strictSame(service, { port: 0 }, "a pointer to zero");
    const { parameters } = prune("io.k8s.api.storage.v1.StorageClass", { parameters: { b: "1", a: "2", c: "3" } });
    t.equal(JSON.stringify(parameters), '{"a":"2","b":"1","c":"3"}');
  },
);

t.test("a document is not changed, and names such as __proto__ are only names", async (t) => {
  const given = JSON.parse(
    '{"metadata":{"labels":{"__proto__":"x"}},"data":{"constructor":"y"},"__proto__":{"a":1}}',
  ) as JsonObject;
  const before = JSON.stringify(given);
  const pruned = prune("io.k8s.api.core.v1.ConfigMap", given);
  t.equal(JSON.stringify(given), before);
  t.equal(JSON.stringify(pruned), '{"metadata":{"labels":{"__proto__":"x"}},"data":{"constructor":"y"}}');
  t.equal(textOf("io.k8s.api.core.v1.ConfigMap", given), 'strict decoding error: unknown field "__proto__"');
});

t.test("duplicate keys are found in the order of the text", async (t) => {
  const text = '{"a":{"b":1,"b":2,"c":[{"d":1},{"d":1,"d":{}}]},"a":3,"a":4}';
  const { value, duplicates } = parseJson(text, { findDuplicates: true });
  t.same(value, { a: 4 });
  t.same(
    duplicates.map((finding) => finding.path),
    ["a.b", "a.c[1].d", "a"],
  );
  t.equal(decodingErrorText(duplicates.slice(0, 1), true), 'strict decoding error: duplicate field "a.b"');
  t.same(parseJson(text, { findDuplicates: false }).duplicates, []);
});

t.test("unknown and duplicate fields are named in the order of the text", async (t) => {
  const cases: readonly (readonly [string, readonly string[]])[] = [
    ['{"x":1,"data":{"a":"1","a":"2"}}', ["x", "data.a"]],
    ['{"data":{"a":"1","a":"2"},"x":1}', ["data.a", "x"]],
    ['{"data":{},"x":1,"data":{}}', ["x", "data"]],
    ['{"x":1,"metadata":{"y":1},"x":2}', ["x", "metadata.y"]],
    ['{"x":{"a":1,"a":2},"data":{},"data":{}}', ["x", "data"]],
    ['{"x":1}', ["x"]],
    ['{"data":{},"data":{}}', ["data"]],
    [`{"x":1,"data":{},"data":{}}${" ".repeat(65_536)}`, ["data", "x"]],
  ];
  for (const [text, paths] of cases) {
    const { value, duplicates } = parseJson(text, { findDuplicates: true });
    const { findings } = readStructure("io.k8s.api.core.v1.ConfigMap", value as JsonObject);
    t.same(
      inTextOrder(text, duplicates, findings).map(({ path }) => path),
      paths,
      text,
    );
  }
});

t.test("a duplicate key is merged over the earlier value", async (t) => {
  const cases: readonly (readonly [string, JsonValue])[] = [
    ['{"data":{"a":"1","b":"1"},"data":{"b":"2"}}', { data: { a: "1", b: "2" } }],
    ['{"n":"a","n":null,"l":[{"n":"a","i":"x"},{"n":"b"}],"l":[{"n":"c"}]}', { n: "a", l: [{ n: "c", i: "x" }] }],
    ['{"a":{"b":{"c":1}},"a":{"d":1},"a":{"b":{"e":1}}}', { a: { b: { c: 1, e: 1 }, d: 1 } }],
    ['{"a":{"b":1},"c":[{"b":1},{"b":2}]}', { a: { b: 1 }, c: [{ b: 1 }, { b: 2 }] }],
  ];
  for (const [text, value] of cases) t.same(foldRepeated(text), value, text);
});

t.test("invalid JSON gets Go's error message", async (t) => {
  const sentences: readonly (readonly [string, string])[] = [
    ["", "unexpected end of JSON input"],
    ['{"a":', "unexpected end of JSON input"],
    ["x", "invalid character 'x' looking for beginning of value"],
    ["{a", "invalid character 'a' looking for beginning of object key string"],
    ['{"a" 1', "invalid character '1' after object key"],
    ['{"a":1 2', "invalid character '2' after object key:value pair"],
    ["[1 2", "invalid character '2' after array element"],
    ["tru3", "invalid character '3' in literal true (expecting 'e')"],
    ["01", "invalid character '1' after top-level value"],
    ["-x", "invalid character 'x' in numeric literal"],
    ['"\n"', "invalid character '\\n' in string literal"],
    ['"\\q"', "invalid character 'q' in string escape code"],
    ['"\\u00e9\\u00g9"', "invalid character 'g' in \\u hexadecimal character escape"],
    [`"${"a\\n".repeat(5_000)}"!`, "invalid character '!' after top-level value"],
    ['"a\\', "unexpected end of JSON input"],
  ];
  for (const [text, sentence] of sentences)
    t.throws(() => parseJson(text, { findDuplicates: false }), new JsonSyntaxError(sentence), text);
});

t.test("nesting has a bound", async (t) => {
  const nested = (depth: number): string => "[".repeat(depth) + "]".repeat(depth);
  t.doesNotThrow(() => parseJson(nested(jsonDepthMax), { findDuplicates: true }));
  t.throws(() => parseJson(nested(jsonDepthMax + 1), { findDuplicates: false }), /exceeded max depth/);
  t.throws(() => parseJson(nested(1_000_000), { findDuplicates: false }), /exceeded max depth/);
});

t.test("the scanner accepts exactly what JSON.parse accepts", async (t) => {
  const letters = fc.constantFrom(...'{}[]",:\\ue0123456789.-+Ea tfnlsr\n'.split(""));
  const texts = fc.oneof(
    fc.json(),
    fc.array(letters, { maxLength: 12 }).map((parts) => parts.join("")),
    fc
      .tuple(fc.json(), fc.nat(), letters)
      .map(([text, at, letter]) => text.slice(0, at % text.length) + letter + text.slice((at % text.length) + 1)),
  );
  const accepts = (read: () => unknown): boolean => {
    try {
      read();
      return true;
    } catch {
      return false;
    }
  };
  await fc.assert(
    fc.property(texts, (text) => accepts(() => JSON.parse(text)) === accepts(() => scanJson(text, true))),
    { numRuns: 2000 },
  );
  t.pass("2000 texts");
});

t.test("recorded decoding errors match exactly", async (t) => {
  const bases = new Map<string, JsonValue | undefined>();
  let checkedCount = 0;
  const different: string[] = [];
  for (const { group, step, request, response } of exchanges("invalid-")) {
    const body = request.mutation
      ? mutated(bases.get(`${group} ${request.mutation.base}`) ?? {}, request.mutation)
      : request.body;
    bases.set(`${group} ${step}`, step === "base object" ? request.body : response.body);
    if (!/^(POST|PUT)$/.test(request.method) || !isObject(body)) continue;
    const { apiVersion, kind } = body;
    const typeName =
      typeof apiVersion === "string" && typeof kind === "string" ? typeNameOfKind(apiVersion, kind) : undefined;
    if (typeName === undefined) continue;
    const message = typeof response.body?.["message"] === "string" ? response.body["message"] : "";
    const recorded = /cannot be handled as a \w+: (.*)$/s.exec(message)?.[1];
    checkedCount += 1;
    const ours = textOf(typeName, body, request.path.includes("fieldValidation=Strict"));
    if (ours !== recorded)
      different.push(`${group} ${JSON.stringify(request.mutation)}: ${recorded ?? message} | ${ours ?? "accepted"}`);
  }
  t.ok(checkedCount > 2000, `${checkedCount} exchanges`);
  t.same(different, []);
});

function isObject(value: JsonValue | undefined): value is JsonObject {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}

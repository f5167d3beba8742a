import t from "tap";
import {
  decodeProtobuf,
  encodeProtobuf,
  firstField,
  inEnvelope,
  listItemStart,
  ProtobufError,
  protobufList,
  protobufMessage,
  readStructure,
  watchFrame,
  watchFramePieces,
} from "@triarch/api";
import { base64Bytes, Base64Error, type JsonObject } from "@triarch/apimachinery";
import { concatBytes, utf8 } from "@triarch/base";

/** One field with a length, written by hand. */
function field(number: number, content: Uint8Array | string): Uint8Array {
  const bytes = typeof content === "string" ? utf8(content) : content;
  if (bytes.length >= 0x4000) throw new RangeError("a hand-written length has two bytes at most");
  const length = bytes.length < 0x80 ? [bytes.length] : [(bytes.length & 0x7f) | 0x80, bytes.length >> 7];
  const tag = (number << 3) | 2;
  return concatBytes([
    Uint8Array.from(tag < 0x80 ? [tag] : [(tag & 0x7f) | 0x80, tag >> 7]),
    Uint8Array.from(length),
    bytes,
  ]);
}
const varint = (number: number, value: number): Uint8Array => Uint8Array.of(number << 3, value);
const join = (...parts: Uint8Array[]): Uint8Array => concatBytes(parts);
function envelope(apiVersion: string, kind: string, raw: Uint8Array): Uint8Array {
  return join(
    utf8("k8s\0"),
    field(1, join(field(1, apiVersion), field(2, kind))),
    field(2, raw),
    field(3, ""),
    field(4, ""),
  );
}

t.test("a Deployment as kubectl create sends it", async (t) => {
  const labels = field(11, join(field(1, "app"), field(2, "web")));
  const container = join(
    field(1, "nginx"),
    field(2, "nginx:1"),
    field(5, ""),
    field(8, new Uint8Array(0)),
    field(13, ""),
    field(14, ""),
    varint(16, 0).length === 2 ? join(Uint8Array.of(0x80, 0x01, 0), Uint8Array.of(0x88, 0x01, 0)) : new Uint8Array(0),
  );
  const template = join(
    field(1, labels),
    field(2, join(field(2, container), field(3, ""), field(6, ""), varint(11, 0))),
  );
  const strategy = field(4, field(1, ""));
  const spec = join(
    varint(1, 0),
    field(2, field(1, join(field(1, "app"), field(2, "web")))),
    field(3, template),
    strategy,
    varint(5, 0),
    varint(7, 0),
  );
  const body = envelope(
    "apps/v1",
    "Deployment",
    join(field(1, join(field(1, "web"), field(2, ""))), field(2, spec), field(3, varint(1, 0))),
  );
  const { apiVersion, kind, object } = decodeProtobuf(body);
  t.equal(apiVersion, "apps/v1");
  t.equal(kind, "Deployment");
  t.same(object, {
    kind: "Deployment",
    apiVersion: "apps/v1",
    metadata: { name: "web" },
    spec: {
      replicas: 0,
      selector: { matchLabels: { app: "web" } },
      template: {
        metadata: { labels: { app: "web" } },
        spec: { containers: [{ name: "nginx", image: "nginx:1", resources: {} }] },
      },
      strategy: {},
    },
    status: {},
  });
});

t.test("values that are messages on the wire and scalars in JSON", async (t) => {
  const service = {
    kind: "Service",
    apiVersion: "v1",
    metadata: { name: "s", creationTimestamp: "2026-01-02T03:04:05Z" },
    spec: {
      ports: [
        { name: "a", protocol: "TCP", port: 80, targetPort: "http" },
        { name: "b", protocol: "UDP", port: 53, targetPort: 5353 },
      ],
      selector: { __proto__x: "1", app: "web" },
    },
    status: { loadBalancer: {} },
  };
  t.same(decodeProtobuf(encodeProtobuf("v1", "Service", service)).object, service);
  const lease = {
    kind: "Lease",
    apiVersion: "coordination.k8s.io/v1",
    metadata: { name: "l" },
    spec: {
      holderIdentity: "",
      leaseDurationSeconds: 0,
      renewTime: "2026-01-02T03:04:05.000006Z",
      leaseTransitions: 0,
    },
  };
  t.same(
    decodeProtobuf(encodeProtobuf("coordination.k8s.io/v1", "Lease", lease)).object,
    lease,
    "zero behind a pointer is kept",
  );
  const secret = {
    kind: "Secret",
    apiVersion: "v1",
    metadata: { name: "x" },
    data: { empty: "", blob: "AAEC/w==" },
    type: "Opaque",
  };
  t.same(decodeProtobuf(encodeProtobuf("v1", "Secret", secret)).object, secret);
  const revision = {
    kind: "ControllerRevision",
    apiVersion: "apps/v1",
    metadata: { name: "c" },
    data: { spec: { template: { x: [1, null] } } },
    revision: 9_007_199_254_740_991,
  };
  t.same(decodeProtobuf(encodeProtobuf("apps/v1", "ControllerRevision", revision)).object, revision);
  const claim = {
    kind: "PodList",
    apiVersion: "v1",
    metadata: { resourceVersion: "7" },
    items: [
      {
        metadata: { name: "p" },
        spec: { containers: [{ name: "c", resources: { limits: { cpu: "100m" } } }] },
        status: {},
      },
    ],
  };
  t.same(decodeProtobuf(encodeProtobuf("v1", "PodList", claim)).object, claim);
  const options = {
    kind: "DeleteOptions",
    apiVersion: "v1",
    gracePeriodSeconds: 0,
    preconditions: { uid: "" },
    propagationPolicy: "Background",
  };
  t.same(decodeProtobuf(encodeProtobuf("v1", "DeleteOptions", options)).object, options);
});

t.test("hostile and foreign bytes get a clear error", async (t) => {
  const pod = encodeProtobuf("v1", "Pod", {
    metadata: { name: "p" },
    spec: { containers: [{ name: "c", image: "i" }] },
  });
  const typeMetaEnd = 15;
  t.same(Object.keys(decodeProtobuf(pod.subarray(0, typeMetaEnd)).object), [
    "kind",
    "apiVersion",
    "metadata",
    "spec",
    "status",
  ]);
  for (let length = 0; length < pod.length - 4; length++) {
    if (length === typeMetaEnd) continue;
    try {
      decodeProtobuf(pod.subarray(0, length));
      t.fail(`the first ${length} bytes decode`);
    } catch (error) {
      if (!(error instanceof ProtobufError)) t.fail(`${length} bytes: ${String(error)}`);
    }
  }
  t.throws(() => decodeProtobuf(utf8('{"kind":"Pod"}')), /does not start with/);
  t.throws(
    () => decodeProtobuf(envelope("v1", "Nothing", new Uint8Array(0))),
    /no kind "Nothing" is registered for version "v1"/,
  );
  t.throws(() => decodeProtobuf(envelope("v1", "Pod", varint(1, 5))), /wire type 0 where 2 belongs/);
  let deep: Uint8Array = new Uint8Array(0);
  for (let i = 0; i < 300; i++) deep = field(26, deep);
  const schema = join(field(1, "v1"), field(4, field(1, deep)));
  const crd = envelope("apiextensions.k8s.io/v1", "CustomResourceDefinition", field(2, field(7, schema)));
  t.throws(() => decodeProtobuf(crd), /nested deeper than 128/);
  t.throws(() => encodeProtobuf("v1", "Pod", { spec: { nodeName: 5 } }), /field nodeName: 5 is not a text/);
});

t.test("a length past the end of the inner message is rejected even inside a longer body", async (t) => {
  // The name claims 60 bytes, more than its ObjectMeta has, but the body goes on far enough.
  const metadata = Uint8Array.of(0x0a, 60, 0x78);
  const body = envelope(
    "v1",
    "ConfigMap",
    join(field(1, metadata), field(2, join(field(1, "k"), field(2, "v".repeat(100))))),
  );
  t.throws(() => decodeProtobuf(body), /runs past the end/);
});

t.test("base64 as Go reads it", async (t) => {
  for (const text of ["", "AA==", "AAE=", "AAEC", "/+8="]) t.equal(base64Bytes(text).toBase64(), text);
  t.same([...base64Bytes("AA\nEC")], [0, 1, 2]);
  const long = "AAEC".repeat(50);
  for (const end of ["", "AA==", "AB==", "AA\r\n\r\nEC"])
    t.same([...base64Bytes(long + end)], [...Buffer.from(long + end, "base64")], `a long text with "${end}"`);
  for (const end of ["    ", "\t", "AA", "-_-_"]) t.throws(() => base64Bytes(long + end), new Base64Error(long.length));
  const rejected: readonly (readonly [string, number])[] = [
    ["Not_Valid!", 3],
    ["AAECx", 4],
    ["A", 0],
    ["AA=", 3],
    ["AA==x", 4],
    ["A===", 1],
  ];
  for (const [text, offset] of rejected)
    t.throws(() => base64Bytes(text), new Base64Error(offset), `${text} is bad at ${offset}`);
});

t.test("the structure check and the decoder agree on the canonical form", async (t) => {
  const pod = {
    apiVersion: "v1",
    kind: "Pod",
    metadata: { name: "p" },
    spec: { containers: [{ name: "c", stdin: false, tty: true }] },
  };
  const canonical = readStructure("io.k8s.api.core.v1.Pod", pod).object;
  t.same(decodeProtobuf(encodeProtobuf("v1", "Pod", pod)).object, canonical);
  t.same(canonical["spec"], { containers: [{ name: "c", resources: {}, tty: true }] });
});

t.test("an event of a watch is framed: its length, then type and object", async (t) => {
  const object = { kind: "ConfigMap", apiVersion: "v1", metadata: { name: "a" }, data: { k: "v".repeat(200) } };
  const envelope = encodeProtobuf("v1", "ConfigMap", object);
  const frame = watchFrame("ADDED", envelope);
  t.equal(new DataView(frame.buffer).getUint32(0), frame.length - 4);
  t.same([...frame.subarray(4, 11)], [0x0a, 5, ...utf8("ADDED")]);
  t.same(frame.subarray(frame.length - envelope.length), envelope);
  t.same(decodeProtobuf(frame.subarray(frame.length - envelope.length)).object, object);
});

t.test("the pieces of a frame are the frame, wherever a length needs another byte", async (t) => {
  const piecesOf = watchFramePieces("ADDED", "v1", "ConfigMap");
  const lengths = [0, 16_300].flatMap((first) => Array.from({ length: 200 }, (_, i) => first + i));
  const wrong = [...lengths, ...lengths].filter((length) => {
    const message = new Uint8Array(length).fill(7);
    return !Buffer.concat(piecesOf(message)).equals(watchFrame("ADDED", inEnvelope("v1", "ConfigMap", message)));
  });
  t.strictSame(wrong, []);
});

t.test("an object's metadata is the first field of its message", async (t) => {
  const metadata = { name: "a", labels: { k: "v".repeat(200) } };
  const message = protobufMessage("v1", "ConfigMap", utf8(JSON.stringify({ data: { k: "v" }, metadata })));
  const body = inEnvelope("meta.k8s.io/v1", "PartialObjectMetadata", firstField(message));
  t.same(body, encodeProtobuf("meta.k8s.io/v1", "PartialObjectMetadata", { metadata }));
});

t.test("a list made item by item is the list", async (t) => {
  const items = ["a", "b"].map((name) => ({ metadata: { name }, data: { k: name.repeat(200) } }));
  const head = { kind: "ConfigMapList", apiVersion: "v1", metadata: { resourceVersion: "7", remainingItemCount: 3 } };
  const listOf = (items: readonly JsonObject[]): Uint8Array => {
    const messages = items.map((item) => protobufMessage("v1", "ConfigMap", utf8(JSON.stringify(item))).slice());
    const framed = concatBytes(messages.flatMap((message) => [listItemStart(message.length), message]));
    const list = protobufList(head);
    return concatBytes([list.before(framed.length), framed, list.after]);
  };
  t.same(listOf(items), encodeProtobuf("v1", "ConfigMapList", { ...head, items }));
  t.same(listOf([]), encodeProtobuf("v1", "ConfigMapList", { ...head, items: [] }));
  t.throws(() => protobufList({ kind: "NothingList", apiVersion: "v1" }), { name: "ProtobufError" });
});

t.test("strings of every length round-trip, and truncated ones are rejected", async (t) => {
  const configMap = (entry: Uint8Array): Uint8Array => envelope("v1", "ConfigMap", field(2, entry));
  for (const repeats of [0, 18, 19, 20, 200]) {
    const value = `\ufeffé€😀${"x".repeat(repeats)}`;
    const { object } = decodeProtobuf(configMap(join(field(1, "key"), field(2, value))));
    t.same(object["data"], { key: value });
    const cut = join(field(1, "key"), field(2, value).subarray(0, -1));
    t.throws(() => decodeProtobuf(configMap(cut)), ProtobufError);
  }
});

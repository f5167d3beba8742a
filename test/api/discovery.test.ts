// The server's self-description: both forms of discovery, /version, tables, and the `kubernetes` Service.
import type { JsonObject } from "@triarch/apimachinery";
import type { Test } from "tap";
import { nameOf } from "./objects.ts";
import { aggregatedType } from "./discovered.ts";
import { conformance } from "./conformance.ts";

const test = await conformance();
type Objects = readonly JsonObject[];
/** One required resource for each group version. */
const wanted: readonly (readonly [group: string, version: string, resource: string])[] = [
  ["", "v1", "namespaces"],
  ["admissionregistration.k8s.io", "v1", "validatingwebhookconfigurations"],
  ["apiextensions.k8s.io", "v1", "customresourcedefinitions"],
  ["apiregistration.k8s.io", "v1", "apiservices"],
  ["apps", "v1", "deployments"],
  ["authentication.k8s.io", "v1", "tokenreviews"],
  ["authorization.k8s.io", "v1", "selfsubjectaccessreviews"],
  ["autoscaling", "v1", "horizontalpodautoscalers"],
  ["autoscaling", "v2", "horizontalpodautoscalers"],
  ["batch", "v1", "jobs"],
  ["certificates.k8s.io", "v1", "certificatesigningrequests"],
  ["coordination.k8s.io", "v1", "leases"],
  ["discovery.k8s.io", "v1", "endpointslices"],
  ["events.k8s.io", "v1", "events"],
  ["networking.k8s.io", "v1", "ingresses"],
  ["node.k8s.io", "v1", "runtimeclasses"],
  ["policy", "v1", "poddisruptionbudgets"],
  ["scheduling.k8s.io", "v1", "priorityclasses"],
  ["storage.k8s.io", "v1", "csinodes"],
];

function hasAllWanted(t: Test, items: Objects, where: (group: string) => boolean): void {
  for (const [group, version, resource] of wanted.filter(([group]) => where(group))) {
    const found = items.find((item) => nameOf(item) === group);
    const inVersion = (found?.["versions"] as Objects | undefined)?.find((item) => item["version"] === version);
    const entry = ((inVersion?.["resources"] ?? []) as Objects).find((item) => item["resource"] === resource);
    // Go clients skip a stale version, and a resource that has no kind.
    t.match(
      [inVersion?.["freshness"], entry],
      ["Current", { responseKind: { kind: /./ } }],
      `${resource} in ${group}/${version}`,
    );
  }
}

test("the Accept header selects the form of discovery", async (t, api) => {
  for (const path of ["/api", "/apis"]) {
    const group = "g=apidiscovery.k8s.io;v=v2;as=APIGroupDiscoveryList";
    for (const accept of [
      aggregatedType,
      `${aggregatedType},application/json`,
      `application/json;q=0.5,${aggregatedType}`,
    ]) {
      const { code, headers, body } = await api.call("GET", path, undefined, { accept });
      t.same([code, body["apiVersion"]], [200, "apidiscovery.k8s.io/v2"]);
      t.match(
        [headers["content-type"], body["kind"]],
        [new RegExp(group.replaceAll(".", "\\.")), "APIGroupDiscoveryList"],
        accept,
      );
      hasAllWanted(t, body["items"] as Objects, (group) => (group === "") === (path === "/api"));
    }
    const plain = await api.call("GET", path, undefined, { accept: "application/json" });
    t.match(
      [plain.headers["content-type"], plain.body["kind"]],
      ["application/json", path === "/api" ? "APIVersions" : "APIGroupList"],
    );
  }
});

test("each group version lists its resources", async (t, api) => {
  const groups = (await api.get("/apis"))["groups"] as Objects;
  t.ok(groups.length > 10);
  for (const { versions } of groups) {
    for (const { groupVersion } of versions as readonly { readonly groupVersion: string }[]) {
      const list = await api.get(`/apis/${groupVersion}`);
      t.hasStrict(list, { kind: "APIResourceList", groupVersion }, `${groupVersion}`);
      t.ok((list["resources"] as Objects).length > 0);
    }
  }
  for (const [group, version, resource] of wanted) {
    const groupVersion = group === "" ? version : `${group}/${version}`;
    const list = await api.get(group === "" ? `/api/${version}` : `/apis/${groupVersion}`);
    t.equal(list["groupVersion"], groupVersion);
    t.ok(
      (list["resources"] as Objects).some((item) => item["name"] === resource),
      `${resource} in ${groupVersion}`,
    );
  }
});

test("each group has its preferred version", async (t, api) => {
  const groups = (await api.get("/apis/"))["groups"] as Objects;
  t.ok(groups.length > 0);
  for (const apiGroup of groups) {
    const name = apiGroup["name"] as string;
    const group = await api.get(`/apis/${name}/`);
    t.equal(group["name"], name);
    t.same(group["preferredVersion"], apiGroup["preferredVersion"]);
    const preferred = (apiGroup["preferredVersion"] as JsonObject)["groupVersion"] as string;
    const versions = (group["versions"] as Objects).map((version) => version["groupVersion"]);
    t.ok(versions.includes(preferred), `${name} has its preferred version ${preferred}`);
  }
});

test("the server reports its version", async (t, api) => {
  const { major, minor } = await api.get("/version");
  t.match([major, minor], [/^[1-9]$/, /^\d+$/]);
});

/** Both name the same addresses and ports. */
test("Endpoints and EndpointSlices point to the API server", async (t, api) => {
  const service = await api.get("/api/v1/namespaces/default/services/kubernetes");
  t.hasStrict(service, { spec: { ports: [{ name: "https", port: 443 }] } });
  const { subsets } = (await api.get("/api/v1/namespaces/default/endpoints/kubernetes")) as {
    readonly subsets?: readonly { readonly addresses: Objects; readonly ports: Objects }[];
  };
  t.ok((subsets ?? []).length > 0, "there are Endpoints");
  const selected = "labelSelector=kubernetes.io%2Fservice-name%3Dkubernetes";
  const slices = await api.list(`/apis/discovery.k8s.io/v1/namespaces/default/endpointslices?${selected}`);
  t.ok(slices.length > 0, "there are EndpointSlices");
  for (const { addressType } of slices) t.equal(addressType, "IPv4");
  const pairs = (addresses: readonly unknown[], ports: unknown): string[] =>
    addresses.flatMap((address) => (ports as Objects).map(({ port }) => JSON.stringify([address, port]))).sort();
  const ofEndpoints = (subsets ?? []).flatMap(({ addresses, ports }) =>
    pairs(
      addresses.map(({ ip }) => ip),
      ports,
    ),
  );
  const ofSlices = slices.flatMap(({ endpoints, ports }) =>
    pairs(
      (endpoints as Objects).flatMap(({ addresses }) => addresses as readonly unknown[]),
      ports,
    ),
  );
  t.same(ofSlices, ofEndpoints);
});

test("a table of a kind without metadata is not acceptable", async (t, api) => {
  const review = {
    apiVersion: "authorization.k8s.io/v1",
    kind: "SelfSubjectAccessReview",
    spec: { nonResourceAttributes: { path: "/", verb: "get" } },
  };
  const table = "application/json;as=Table;v=v1;g=meta.k8s.io";
  const path = "/apis/authorization.k8s.io/v1/selfsubjectaccessreviews";
  const rejected = await api.call("POST", path, review, { accept: table });
  t.hasStrict([rejected.code, rejected.body["kind"], rejected.body["reason"]], [406, "Status", "NotAcceptable"]);
  const plain = await api.call("POST", path, review, { accept: `${table},application/json` });
  t.hasStrict([plain.code, plain.body["kind"]], [201, "SelfSubjectAccessReview"], "what else is accepted is given");
});

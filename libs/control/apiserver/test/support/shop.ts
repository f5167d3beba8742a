// A definition of custom resources that has a bit of everything: carts of a shop.
import type { Test } from "tap";
import { type JsonObject, listAt, objectAt } from "@triarch/apimachinery";
import { waitFor } from "@triarch/test-support";
import { startTestServer, type TestClient } from "./test-server.ts";

export const definitions = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions";
export const carts = "/apis/shop.example.com/v1/namespaces/default/carts";
export const mergePatch = { "content-type": "application/merge-patch+json" };
export const applyPatch = { "content-type": "application/apply-patch+yaml" };

const item = {
  type: "object",
  required: ["sku"],
  properties: { sku: { type: "string" }, qty: { type: "integer", default: 1 } },
};
const spec = {
  type: "object",
  required: ["owner"],
  properties: {
    owner: { type: "string", pattern: "^[a-z]+$", maxLength: 8 },
    count: { type: "integer", minimum: 0, maximum: 10 },
    mode: { type: "string", enum: ["slow", "fast"], default: "slow" },
    when: { type: "string", format: "date-time" },
    fixed: {
      type: "string",
      maxLength: 9,
      "x-kubernetes-validations": [{ rule: "self == oldSelf", message: "is fixed" }],
    },
    tags: { type: "array", maxItems: 3, items: { type: "string", maxLength: 9 }, "x-kubernetes-list-type": "set" },
    items: {
      type: "array",
      maxItems: 9,
      items: item,
      "x-kubernetes-list-type": "map",
      "x-kubernetes-list-map-keys": ["sku"],
    },
    port: { "x-kubernetes-int-or-string": true },
    free: { type: "object", "x-kubernetes-preserve-unknown-fields": true },
    replicas: { type: "integer" },
    address: { type: "object", properties: { city: { type: "string" } } },
    template: {
      type: "object",
      "x-kubernetes-embedded-resource": true,
      "x-kubernetes-preserve-unknown-fields": true,
    },
  },
  "x-kubernetes-validations": [
    {
      rule: "!has(self.tags) || size(self.tags) <= self.count",
      messageExpression: "'too many for ' + self.owner",
      fieldPath: ".tags",
      reason: "FieldValueForbidden",
    },
  ],
};

/** @param more of its one version, v1 */
export function definition(more: JsonObject = {}): JsonObject {
  const status = { type: "object", properties: { replicas: { type: "integer" }, ready: { type: "boolean" } } };
  const version = {
    name: "v1",
    served: true,
    storage: true,
    schema: { openAPIV3Schema: { type: "object", properties: { spec, status } } },
    subresources: { status: {}, scale: { specReplicasPath: ".spec.replicas", statusReplicasPath: ".status.replicas" } },
    additionalPrinterColumns: [
      { name: "Owner", type: "string", jsonPath: ".spec.owner" },
      { name: "Team", type: "string", jsonPath: ".metadata.labels.shop\\.example\\.com/team" },
      { name: "Last", type: "string", jsonPath: ".spec.items[-1]" },
    ],
    selectableFields: [{ jsonPath: ".spec.owner" }, { jsonPath: ".spec.address.city" }],
    ...more,
  };
  const names = { plural: "carts", singular: "cart", kind: "Cart", shortNames: ["ct"], categories: ["all"] };
  return {
    metadata: { name: "carts.shop.example.com" },
    spec: { group: "shop.example.com", scope: "Namespaced", names, versions: [version] },
  };
}

export function cart(name: string, more: JsonObject = {}): JsonObject {
  return {
    apiVersion: "shop.example.com/v1",
    kind: "Cart",
    metadata: { name },
    spec: { owner: "ann", count: 3, ...more },
  };
}

/** A server that has the definition. */
export async function startShop(t: Test, more: JsonObject = {}): Promise<TestClient> {
  const server = await startTestServer();
  t.teardown(() => server.close());
  await define(server.call, more);
  return server.call;
}

/** Resolves once carts are served. */
export async function define(call: TestClient, more: JsonObject = {}): Promise<void> {
  const { statusCode, text } = await call("POST", definitions, definition(more));
  if (statusCode !== 201) throw new Error(text);
  await waitFor(async () => (await call("GET", carts)).statusCode === 200, { what: "the definition to take effect" });
}

const path = `${definitions}/carts.shop.example.com`;

/** Version v1 as it is stored. */
export async function firstVersion(call: TestClient): Promise<JsonObject> {
  const [version] = listAt(objectAt((await call("GET", path)).body, "spec") ?? {}, "versions");
  return version as JsonObject;
}

export async function changeDefinition(call: TestClient, spec: JsonObject): Promise<void> {
  const { statusCode, text } = await call("PATCH", path, { spec }, mergePatch);
  if (statusCode !== 200) throw new Error(text);
}

export async function deleteDefinition(call: TestClient): Promise<void> {
  await call("DELETE", path);
  await waitFor(async () => (await call("GET", path)).statusCode === 404, { what: "the definition to go" });
}

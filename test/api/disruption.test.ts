// PodDisruptionBudgets, whose status a controller maintains.
import type { JsonObject } from "@triarch/apimachinery";
import type { Test } from "tap";
import type { ApiClient } from "./api-client.ts";
import { changeByPatch, merged, nameOf, updateLatest } from "./objects.ts";
import { startComponents } from "./components.ts";
import { conformance } from "./conformance.ts";

const test = await conformance({ start: startComponents });
const budgets = (namespace: string): string => `/apis/policy/v1/namespaces/${namespace}/poddisruptionbudgets`;

/** Waits until the controller has observed the budget's current generation. */
async function isProcessed(t: Test, api: ApiClient, path: string): Promise<void> {
  const { status } = await api.untilObject(path, (budget) => {
    const { generation } = budget["metadata"] as { readonly generation: number };
    const { observedGeneration } = (budget["status"] ?? {}) as { readonly observedGeneration?: number };
    return observedGeneration === generation;
  });
  t.hasStrict(status, { currentHealthy: 0, disruptionsAllowed: 0, expectedPods: 0 });
}

async function make(
  t: Test,
  api: ApiClient,
  namespace: string,
  name: string,
  minAvailable: number | string,
): Promise<void> {
  const labels = { foo_pdb: "bar_pdb" };
  const spec = { selector: { matchLabels: labels }, minAvailable };
  const kind = { apiVersion: "policy/v1", kind: "PodDisruptionBudget" };
  await api.create(budgets(namespace), { ...kind, metadata: { name, labels }, spec });
  await isProcessed(t, api, `${budgets(namespace)}/${name}`);
}

test("budgets are listed in all namespaces and deleted in one", async (t, api, namespace) => {
  const other = await api.makeNamespace();
  await make(t, api, namespace, "foo", 2);
  await make(t, api, namespace, "foo2", "1%");
  await make(t, api, other, "foo3", 2);
  const selected = "?labelSelector=foo_pdb%3Dbar_pdb";
  const everywhere = `/apis/policy/v1/poddisruptionbudgets${selected}`;
  t.same((await api.list(everywhere)).map(nameOf).sort(), ["foo", "foo2", "foo3"]);
  t.same((await api.list(budgets(namespace) + selected)).map(nameOf), ["foo", "foo2"]);
  await api.delete(budgets(namespace));
  t.same(await api.list(budgets(namespace)), []);
  t.same((await api.list(everywhere)).map(nameOf), ["foo3"], "only in its namespace");
});

test("the controller observes each change of a budget", async (t, api, namespace) => {
  const path = `${budgets(namespace)}/foo`;
  await make(t, api, namespace, "foo", "1%");
  const minAvailable = (text: string): JsonObject => ({ spec: { minAvailable: text } });
  const updated = await updateLatest(api, path, path, (current) => merged(current, minAvailable("2%")));
  t.hasStrict(updated, minAvailable("2%"));
  await isProcessed(t, api, path);
  t.hasStrict(await api.get(`${path}/status`), { kind: "PodDisruptionBudget", ...minAvailable("2%") });
  t.hasStrict(await changeByPatch(t, api, path, minAvailable("3%")), minAvailable("3%"));
  await isProcessed(t, api, path);
  await api.delete(path);
  t.hasStrict(await api.call("GET", path), { code: 404, body: { reason: "NotFound" } });
});

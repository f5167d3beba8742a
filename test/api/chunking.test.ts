// Paginated lists: pages come from one revision until it is compacted, and then the client gets a new continue token.
import type { JsonObject } from "@triarch/apimachinery";
import type { Test } from "tap";
import type { ApiClient, ApiResponse } from "./api-client.ts";
import { nameOf } from "./objects.ts";
import { conformance } from "./conformance.ts";
import { until } from "../support/until.ts";

const count = 400;
const atOnce = 20;
/** A revision is compacted after two to three of these intervals. */
const test = await conformance({ serverArguments: ["--history", "2s"] });
const expiryTimeoutMs = 60_000;

const collection = (namespace: string): string => `/api/v1/namespaces/${namespace}/podtemplates`;
const nameAt = (at: number): string => `template-${String(at).padStart(4, "0")}`;

async function makeTemplates(api: ApiClient, namespace: string): Promise<void> {
  const template = { spec: { containers: [{ name: "test", image: "test2" }] } };
  for (let from = 0; from < count; from += atOnce) {
    const names = Array.from({ length: atOnce }, (_, i) => nameAt(from + i));
    const make = (name: string): Promise<JsonObject> =>
      api.create(collection(namespace), { apiVersion: "v1", kind: "PodTemplate", metadata: { name }, template });
    await Promise.all(names.map(make));
  }
}

interface Page {
  readonly names: readonly string[];
  readonly resourceVersion: string;
  /** "" on the last page. */
  readonly token: string;
}

const pathOf = (namespace: string, limit: number, token: string): string =>
  `${collection(namespace)}?limit=${limit}${token === "" ? "" : `&continue=${token}`}`;

/** Checks each page: at most `limit` items, the expected next names, and a correct remainingItemCount. */
async function page(t: Test, api: ApiClient, path: string, limit: number, before: number): Promise<Page> {
  const list = await api.get(path);
  const metadata = list["metadata"] as {
    readonly continue?: string;
    readonly remainingItemCount?: number;
    readonly resourceVersion: string;
  };
  const names = (list["items"] as readonly JsonObject[]).map(nameOf);
  t.ok(names.length <= limit, `at most ${limit}`);
  t.same(
    names,
    names.map((_, i) => nameAt(before + i)),
    `from ${before} on`,
  );
  const left = metadata.continue === undefined ? undefined : count - before - names.length;
  t.equal(metadata.remainingItemCount, left, "what is left is counted, on all pages but the last");
  return { names, resourceVersion: metadata.resourceVersion, token: metadata.continue ?? "" };
}

test("the pages of a list come from one revision", async (t, api, namespace) => {
  await makeTemplates(api, namespace);
  for (const limit of [17, 17, 17, 1 + count / 2]) {
    let found = 0;
    let first: string | undefined;
    let token = "";
    do {
      const next = await page(t, api, pathOf(namespace, limit, token), limit, found);
      first ??= next.resourceVersion;
      t.equal(next.resourceVersion, first, "every page shows one state");
      found += next.names.length;
      token = next.token;
    } while (token !== "");
    t.equal(found, count);
  }
  t.equal((await page(t, api, pathOf(namespace, count + 1, ""), count + 1, 0)).names.length, count, "all at once");
});

/** Unrelated writes advance the store's revision, as on any cluster. The listed templates do not change. */
test("a list continues from its last key after a compaction", async (t, api, namespace) => {
  await makeTemplates(api, namespace);
  const limit = count / 10;
  const first = await page(t, api, pathOf(namespace, limit, ""), limit, 0);
  const other = `/api/v1/namespaces/${namespace}/configmaps`;
  await api.create(other, { apiVersion: "v1", kind: "ConfigMap", metadata: { name: "other" } });
  const expired = await until<ApiResponse>("the token to expire", expiryTimeoutMs, async () => {
    await api.patch(`${other}/other`, { data: { at: String(performance.now()) } });
    const response = await api.call("GET", pathOf(namespace, limit, first.token));
    return response.code === 200 ? undefined : response;
  });
  t.hasStrict([expired.code, expired.body["reason"]], [410, "Expired"]);
  const { continue: offered } = expired.body["metadata"] as { readonly continue: string };
  t.match(offered, /./, "another token is offered");
  let next = await page(t, api, pathOf(namespace, limit, offered), limit, limit);
  t.not(next.resourceVersion, first.resourceVersion, "which shows a newer state");
  t.equal(next.names.length, limit);
  const { resourceVersion } = next;
  let found = 2 * limit;
  while (next.token !== "") {
    next = await page(t, api, pathOf(namespace, limit, next.token), limit, found);
    t.equal(next.resourceVersion, resourceVersion, "as do all that follow");
    found += next.names.length;
  }
  t.equal(found, count);
});

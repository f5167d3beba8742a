import { callApi, type Topology } from "@triarch/data-dir";

/** Keeps a page below the size that `requestJson` reads. */
const itemsPerPage = 100;

/** Lists a collection page by page. */
export async function* listObjects<T>(
  topology: Topology,
  path: string,
  selectors: Readonly<Record<string, string>> = {},
): AsyncIterable<T> {
  let next = "";
  do {
    const query = new URLSearchParams({ ...selectors, limit: String(itemsPerPage), continue: next }).toString();
    const page = await callApi<{ items: T[]; metadata?: { continue?: string } }>(topology, `${path}?${query}`, {
      timeoutMs: 3_000,
    });
    yield* page?.items ?? [];
    next = page?.metadata?.continue ?? "";
  } while (next !== "");
}

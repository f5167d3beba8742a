import { callApi, type Topology } from "@triarch/data-dir";

/** Keeps a page below the size that `requestJson` reads. */
const objectsPerPage = 50;
const timeoutMs = 5_000;

/** A consistent list, read in pages. @returns nothing if the resource is not served */
export async function listObjects<T>(topology: Topology, path: string, fieldSelector = ""): Promise<readonly T[]> {
  const objects: T[] = [];
  let next = "";
  do {
    const query = new URLSearchParams({ fieldSelector, limit: String(objectsPerPage), continue: next }).toString();
    const page = await callApi<{ items: T[]; metadata?: { continue?: string } }>(topology, `${path}?${query}`, {
      timeoutMs,
    });
    objects.push(...(page?.items ?? []));
    next = page?.metadata?.continue ?? "";
  } while (next !== "");
  return objects;
}

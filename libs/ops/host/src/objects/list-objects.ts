import { callApi, type Topology } from "@triarch/data-dir";
import { HttpFailure } from "@triarch/supervisor";

const objectsPerPageMax = 128;
const timeoutMs = 5_000;

interface Page<T> {
  readonly items: readonly T[];
  readonly metadata?: { readonly continue?: string };
}

/** A consistent list. @returns nothing if the resource is not served */
export async function listObjects<T>(topology: Topology, path: string, fieldSelector = ""): Promise<readonly T[]> {
  const objects: T[] = [];
  for await (const object of eachObject<T>(topology, path, fieldSelector)) objects.push(object);
  return objects;
}

/** Tenants and agents choose the size of their objects, so a page that has too many bytes is requested again in parts. */
export async function* eachObject<T>(topology: Topology, path: string, fieldSelector = ""): AsyncIterable<T> {
  let limit = objectsPerPageMax;
  for (let next = ""; ;) {
    const query = new URLSearchParams({ fieldSelector, limit: String(limit), continue: next }).toString();
    let page: Page<T> | undefined;
    try {
      page = await callApi<Page<T>>(topology, `${path}?${query}`, { timeoutMs });
    } catch (error) {
      if (!(error instanceof HttpFailure && error.statusCode === 413) || limit === 1) throw error;
      limit = Math.ceil(limit / 8);
      continue;
    }
    yield* page?.items ?? [];
    next = page?.metadata?.continue ?? "";
    if (next === "") return;
    limit = Math.min(objectsPerPageMax, 2 * limit);
  }
}

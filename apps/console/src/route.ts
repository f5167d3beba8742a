// The view and its filters are in the fragment, as `#/workloads/pods?node=w1`, so that reloading and Back work.
import { useSyncExternalStore } from "react";

export interface Route {
  readonly view: string;
  readonly tab: string;
  readonly query: URLSearchParams;
}

function subscribe(onChange: () => void): () => void {
  addEventListener("hashchange", onChange);
  return () => removeEventListener("hashchange", onChange);
}

export function useRoute(): Route {
  const hash = useSyncExternalStore(subscribe, () => location.hash);
  const [path = "", query] = hash.split("?");
  const [, view = "", tab = ""] = path.split("/");
  return { view, tab, query: new URLSearchParams(query) };
}

/** Empty values are left out. */
export function hrefOf(path: string, query: Readonly<Record<string, string>> = {}): string {
  const text = new URLSearchParams(Object.entries(query).filter(([, value]) => value !== "")).toString();
  return `#/${path}${text === "" ? "" : `?${text}`}`;
}

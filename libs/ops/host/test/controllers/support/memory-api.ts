// As much of an API server as the controllers use: conditional writes, merge patches, selectors and evictions.
import { typedClient, type HttpRequest, type KubeClient, type KubeObject } from "@triarch/client";
import { systemPlatform } from "@triarch/platform";

type Fields = Record<string, unknown>;
const route = /^\/(?:api|apis\/[^/]+)\/[^/]+(?:\/namespaces\/[^/]+(?=\/))?\/([^/]+)(?:\/([^/]+))?(?:\/([^/]+))?$/;

export class MemoryApi {
  /** Returns a status code for each request that must fail. A request is described as `PUT clusters/default/status`. */
  fault: (request: string) => number | undefined = () => undefined;
  /** Each write that took effect, with its user. */
  readonly writes: { readonly request: string; readonly user: string | undefined }[] = [];
  /** By `resource/name`; namespaces are not separated. */
  readonly #objects = new Map<string, KubeObject>();
  #revision = 0;

  client(user: string | undefined): KubeClient {
    const request = (sent: HttpRequest) => {
      const [statusCode, body] = this.#handle(sent, user);
      return Promise.resolve({
        statusCode,
        headers: {},
        body: Buffer.from(JSON.stringify(body ?? {})),
        afterUnknownOutcome: false,
      });
    };
    return typedClient(systemPlatform, { request, close: () => Promise.resolve() }, { userAgent: "test" });
  }

  get<T extends KubeObject>(key: string): T | undefined {
    return this.#objects.get(key) as T | undefined;
  }

  list<T extends KubeObject>(resource: string): T[] {
    return [...this.#objects].flatMap(([key, object]) => (key.startsWith(`${resource}/`) ? [object as T] : []));
  }

  /** Creates the object, or merges the fields into it. */
  put(key: string, fields: object): KubeObject {
    const object = merged(this.#objects.get(key), fields) as KubeObject;
    const metadata = {
      uid: `uid-${key}`,
      name: key.split("/")[1] ?? "",
      ...object.metadata,
      resourceVersion: String(++this.#revision),
    };
    this.#objects.set(key, { ...object, metadata });
    return { ...object, metadata };
  }

  delete(key: string): void {
    this.#objects.delete(key);
  }

  #handle({ method, path, body, headers }: HttpRequest, user: string | undefined): [number, unknown?] {
    const { pathname, searchParams } = new URL(path, "https://api.test");
    const [, resource = "", name, subresource] = route.exec(pathname) ?? [];
    const request = `${method} ${[resource, name, subresource].filter(Boolean).join("/")}`;
    const faultCode = this.fault(request);
    if (faultCode !== undefined) return [faultCode, { kind: "Status", message: `${request}: ${faultCode}` }];
    if (method === "GET" && name === undefined) {
      const items = this.list(resource).filter((object) => isSelected(object, searchParams));
      return [200, { metadata: {}, items }];
    }
    const sent = JSON.parse(typeof body === "string" ? body : "{}") as KubeObject;
    const key = `${resource}/${name ?? sent.metadata?.name}`;
    const stored = this.#objects.get(key);
    const mayCreate = name === undefined || headers?.["content-type"]?.includes("apply") === true;
    if (stored === undefined && !mayCreate) return [404];
    if (method === "GET") return [200, stored];
    const isStale = method === "PUT" && sent.metadata?.resourceVersion !== stored?.metadata?.resourceVersion;
    if (isStale || (name === undefined && stored !== undefined)) return [409];
    this.writes.push({ request, user });
    if (method !== "PATCH") this.#objects.delete(key);
    return method === "DELETE" || subresource === "eviction" ? [200] : [200, this.put(key, sent)];
  }
}

function merged(target: unknown, patch: unknown): unknown {
  if (typeof patch !== "object" || patch === null || Array.isArray(patch)) return patch;
  const result: Fields = { ...(target as Fields | undefined) };
  for (const [name, value] of Object.entries(patch)) {
    if (value === null) delete result[name];
    else result[name] = merged(result[name], value);
  }
  return result;
}

function isSelected(object: KubeObject, query: URLSearchParams): boolean {
  const terms = (parameter: string) =>
    (query.get(parameter) ?? "")
      .split(",")
      .filter(Boolean)
      .map((term) => term.split("="));
  const fieldAt = (path: string) =>
    path.split(".").reduce<unknown>((value, name) => (value as Fields | undefined)?.[name], object);
  return (
    terms("labelSelector").every(([label = "", value]) => object.metadata?.labels?.[label] === value) &&
    terms("fieldSelector").every(([path = "", value]) => (fieldAt(path) ?? "") === value)
  );
}

// The built-in metrics.k8s.io API. It has no APIService object. One that metrics-server installs for any version replaces
// all versions, because clients prefer the highest and would otherwise bypass that server.
import { findResource, type RemoteVersion, type ServedRelease } from "@triarch/api";
import type { ResourceStore } from "@triarch/api-storage";
import {
  badRequest,
  methodNotSupported,
  notFound,
  parseFieldSelector,
  parseLabelSelector,
  pathNotFound,
  SelectorError,
  StatusError,
  typed,
  type ObjectMeta,
  type Pod,
} from "@triarch/apimachinery";
import { assertDefined } from "@triarch/base";
import type { Platform } from "@triarch/platform";
import type { RemoteApis } from "../aggregation/remote-apis.ts";
import { negotiate } from "../codec/accept.ts";
import { jsonResponse, type ApiResponse, type ApiRequest } from "../request/response.ts";
import type { ResourceRequest } from "../request/request-info.ts";
import {
  metricsGroup,
  metricsItem,
  metricsKinds,
  metricsTable,
  metricsVersions,
  type MetricsItem,
  type MetricsResource,
} from "./documents.ts";
import { Scraper, type ScraperOptions } from "./scraper.ts";

export class MetricsApi {
  readonly #store: ResourceStore;
  readonly #scraper: Scraper;

  constructor(platform: Platform, store: ResourceStore, options: ScraperOptions) {
    this.#store = store;
    this.#scraper = new Scraper(platform, options);
  }

  /** The versions that are served beside the aggregated ones. */
  versions(aggregated: readonly RemoteVersion[], release: ServedRelease | undefined): readonly RemoteVersion[] {
    return aggregated.some(({ group }) => group === metricsGroup) ? [] : metricsVersions(release);
  }

  /** @returns undefined if the group version is not served here */
  async find(
    { group, version }: { readonly group: string; readonly version: string | undefined },
    remoteApis: Pick<RemoteApis, "versions">,
    release: ServedRelease | undefined,
  ): Promise<RemoteVersion | undefined> {
    if (group !== metricsGroup) return undefined;
    return this.versions(await remoteApis.versions(), release).find((served) => served.version === version);
  }

  resourceList({ group, version, resources }: RemoteVersion): ApiResponse {
    return jsonResponse({ kind: "APIResourceList", apiVersion: "v1", groupVersion: `${group}/${version}`, resources });
  }

  /** Serves an authorized get or list. @throws StatusError 400 | 404 | 405 */
  async handle(request: ApiRequest, info: ResourceRequest): Promise<ApiResponse> {
    const { resource, verb, namespace, name } = info;
    if ((resource !== "nodes" && resource !== "pods") || info.subresource !== "") throw new StatusError(pathNotFound());
    if (resource === "nodes" ? namespace !== "" : verb === "get" && namespace === "")
      throw new StatusError(pathNotFound());
    if (verb !== "get" && verb !== "list") throw new StatusError(methodNotSupported(info, verb));
    const { view } = negotiate(request.headers.accept);
    const items = await this.#items(resource, info, request.query);
    if (verb === "get" && items.length === 0) throw new StatusError(notFound(info, name));
    if (view.kind === "table") return jsonResponse(metricsTable(items, view.apiVersion));
    const [kind, apiVersion] = [metricsKinds[resource], `${info.group}/${info.version}`];
    if (verb === "get") return jsonResponse({ kind, apiVersion, ...items[0]?.document });
    return jsonResponse({
      kind: `${kind}List`,
      apiVersion,
      metadata: {},
      items: items.map(({ document }) => document),
    });
  }

  /** A pod is looked up only in the sample of its own node, so a kubelet cannot report usage for other pods. */
  async #items(
    resource: MetricsResource,
    { namespace, name }: ResourceRequest,
    query: URLSearchParams,
  ): Promise<MetricsItem[]> {
    const { labelSelector, fields } = selectors(query);
    const core = (plural: string) => assertDefined(findResource("", "v1", plural), "core resources are served");
    const { items } = await this.#store.list(core(resource), {
      namespace: namespace || undefined,
      labelSelector,
      resourceVersion: "0",
    });
    const isSelected = (meta: ObjectMeta): boolean =>
      (name === "" || meta.name === name) &&
      fields.matches({ "metadata.name": meta.name ?? "", "metadata.namespace": meta.namespace ?? "" });
    const subjects = items.flatMap((item) => {
      const { metadata = {}, spec } = typed<Pod>(item.object());
      return isSelected(metadata)
        ? [{ metadata, node: (resource === "nodes" ? metadata.name : spec?.nodeName) ?? "" }]
        : [];
    });
    const nodes = [...new Set(subjects.map(({ node }) => node))].map((node) =>
      this.#store.peek(core("nodes"), { namespace: "", name: node })?.object(),
    );
    const samples = await this.#scraper.samples(nodes.filter((node) => node !== undefined));
    return subjects.flatMap(({ metadata, node }) => metricsItem(resource, metadata, samples.get(node)) ?? []);
  }
}

function selectors(query: URLSearchParams) {
  try {
    return {
      labelSelector: parseLabelSelector(query.get("labelSelector") ?? ""),
      fields: parseFieldSelector(query.get("fieldSelector") ?? ""),
    };
  } catch (error) {
    throw error instanceof SelectorError ? new StatusError(badRequest(error.message)) : error;
  }
}

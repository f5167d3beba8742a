// The scale subresource of any kind, built-in or custom.
import { parseUntrustedJson } from "@triarch/base";
import type { CrossVersionObjectReference, Scale, Status } from "@triarch/apimachinery";
import { ApiError, resourcePath, type KubeClient, type ResourceRef } from "@triarch/client";
import type { ControllerContext } from "../controller.ts";
import { discoverResources, type ServedResource } from "../discovery.ts";

const rediscoverMs = 5_000;

/** GETs a path that the typed client does not cover. @throws ApiError */
export async function getJson<T>(client: KubeClient, path: string): Promise<T> {
  const { statusCode, body } = await client.raw({ method: "GET", path });
  const text = new TextDecoder().decode(body);
  if (statusCode === 200) return parseUntrustedJson(text) as T;
  throw new ApiError(
    statusCode,
    text.startsWith("{") ? (parseUntrustedJson(text) as Status) : { message: text.trim() },
  );
}

/** Resolves kinds through discovery, which is read again when a kind is unknown. */
export class Scales {
  readonly #context: ControllerContext;
  #resources: Promise<readonly ServedResource[]> = Promise.resolve([]);
  #discoveredMs = -Infinity;

  constructor(context: ControllerContext) {
    this.#context = context;
  }

  /** @throws Error if the kind is not served */
  async resourceOf({ apiVersion = "", kind }: CrossVersionObjectReference): Promise<ResourceRef> {
    const { client, clock } = this.#context;
    const group = apiVersion.split("/").at(-2) ?? "";
    const find = async () => (await this.#resources).find(({ ref }) => ref.group === group && ref.kind === kind)?.ref;
    if (
      (await find().catch(() => undefined)) === undefined &&
      clock.monotonicMs() - this.#discoveredMs > rediscoverMs
    ) {
      this.#discoveredMs = clock.monotonicMs();
      this.#resources = discoverResources(client).then(({ resources }) => resources);
    }
    const ref = await find();
    if (ref === undefined) throw new Error(`no matches for kind "${kind}" in group "${group}"`);
    return ref;
  }

  async get(namespace: string, target: CrossVersionObjectReference): Promise<Scale> {
    const path = resourcePath(await this.resourceOf(target), { namespace, name: target.name, subresource: "scale" });
    return getJson(this.#context.client, path);
  }

  /** Conflicts if the target changed since `scale` was read. */
  async set(target: CrossVersionObjectReference, scale: Scale, replicas: number): Promise<void> {
    await this.#context.client.update(
      await this.resourceOf(target),
      { ...scale, spec: { replicas } },
      { subresource: "scale" },
    );
  }
}

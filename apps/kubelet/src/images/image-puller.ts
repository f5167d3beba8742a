// Provides one pod's images according to their pull policy, with a back-off for each image.
import type { Pod } from "@triarch/apimachinery";
import { type Clock, messageOf } from "@triarch/base";
import { isDigestAlias, type ImageInfo, type NodeRuntime, type RegistryCredentials } from "@triarch/cri";
import type { Platform } from "@triarch/platform";
import { RestartBackoff } from "../model/restart-backoff.ts";
import type { EventSink } from "../model/outcomes.ts";
import type { ImageAccess } from "./image-access.ts";
import { everyPod, objectGrants, type Grant } from "./image-grants.ts";
import type { NodeImages } from "./node-images.ts";
import { PodCredentials, type CredentialSources } from "./pod-credentials.ts";
import type { PulledImages } from "./pulled-images.ts";
import { pullWithRuntime, type Pull } from "./runtime-pull.ts";

/** The container has to wait; `reason` is what its status shows. */
export class ImageError extends Error {
  override readonly name = "ImageError";
  readonly reason: "ErrImagePull" | "ImagePullBackOff" | "ErrImageNeverPull" | "InvalidImageName";

  constructor(reason: ImageError["reason"], message: string, options?: ErrorOptions) {
    super(message, options);
    this.reason = reason;
  }
}

export interface ImageRequest {
  readonly pod: Pod;
  readonly image: string;
  readonly policy: string | undefined;
  readonly event: EventSink;
  readonly signal: AbortSignal;
}

interface PullContext extends CredentialSources {
  readonly runtime: NodeRuntime;
  readonly clock: Clock;
  readonly pulledImages: PulledImages | undefined;
  readonly nodeImages?: NodeImages | undefined;
  /** Undefined with the hollow runtime, which pulls nothing. */
  readonly imageAccess: ImageAccess | undefined;
}

export class ImagePuller {
  readonly #platform: Platform;
  readonly #context: PullContext;
  readonly #backoff: RestartBackoff;
  /** The last error of each image that is in back-off. */
  readonly #errors = new Map<string, string>();

  constructor(platform: Platform, context: PullContext) {
    this.#platform = platform;
    this.#context = context;
    this.#backoff = new RestartBackoff(context.clock, 0);
  }

  /** @throws ImageError */
  async ensure(request: ImageRequest): Promise<ImageInfo> {
    const { runtime, pulledImages } = this.#context;
    const { image, event, policy = isLatest(image) ? "Always" : "IfNotPresent" } = request;
    const present = await runtime.imageInfo(image).catch((cause: unknown) => {
      if (!/invalid (image )?reference/.test(String(cause))) throw cause;
      event("Warning", "InspectFailed", messageOf(cause));
      throw new ImageError("InvalidImageName", messageOf(cause), { cause });
    });
    pulledImages?.used(image);
    if (present !== undefined) this.#context.nodeImages?.list.used(present.id);
    if (present !== undefined && policy !== "Always" && (await this.#mayRun(present.id, request))) {
      event("Normal", "Pulled", `Container image "${image}" already present on machine`);
      return present;
    }
    if (policy === "Never") {
      const remedy =
        present === undefined
          ? "run `triarch image import` on this node, or use a name from the Node's status.images"
          : "it was pulled with credentials that this pod lacks; add them to its imagePullSecrets";
      const message = `Container image "${image}" is not present with pull policy of Never (${remedy})`;
      event("Warning", "ErrImageNeverPull", message);
      throw new ImageError("ErrImageNeverPull", message);
    }
    if (this.#backoff.waitUntilMs(image) !== undefined) {
      event("Normal", "BackOff", `Back-off pulling image "${image}"`);
      throw new ImageError("ImagePullBackOff", `Back-off pulling image "${image}": ${this.#errors.get(image)}`);
    }
    const id = await this.#pull(request, present?.id);
    await pulledImages?.pulled(image, id, present?.id);
    const pulled = await runtime.imageInfo(image);
    if (pulled === undefined) throw new ImageError("ErrImagePull", `image "${image}" was removed after the pull`);
    return pulled;
  }

  async #pull(request: ImageRequest, previousId: string | undefined): Promise<string> {
    const { image, event, signal } = request;
    event("Normal", "Pulling", `Pulling image "${image}"`);
    const download = () => this.#download(request);
    try {
      if (isDigestAlias(image)) throw new Error("the name is reserved; use NAME@sha256:DIGEST");
      const id =
        (await this.#context.imageAccess?.record({ image, previousId }, signal, download)) ?? (await download()).id;
      this.#backoff.forget(image);
      this.#errors.delete(image);
      event("Normal", "Pulled", `Successfully pulled image "${image}"`);
      return id;
    } catch (cause) {
      signal.throwIfAborted();
      this.#backoff.fail(image, this.#context.clock.nowMs());
      this.#errors.set(image, messageOf(cause));
      const message = `Failed to pull image "${image}": ${messageOf(cause)}`;
      event("Warning", "Failed", message);
      throw new ImageError("ErrImagePull", message, { cause });
    }
  }

  /** A pod keeps its grant, so its containers restart also while the API is down. */
  async #mayRun(id: string, request: ImageRequest): Promise<boolean> {
    const { imageAccess, nodeImages } = this.#context;
    if (imageAccess === undefined || nodeImages?.isFromFolder(id) === true) return true;
    const required = await imageAccess.required(id);
    const own = objectGrants("pod", request.pod.metadata?.uid);
    if (required === undefined || own.some((grant) => required.includes(grant))) return true;
    const held = await new PodCredentials(this.#platform, this.#context, request).heldGrants();
    // A copy of a Secret matches by its credentials, and a rotated one by its uid. Both are known from then on.
    const matching = held.find((grants) => grants.some((grant) => required.includes(grant)));
    if (matching !== undefined) await imageAccess.extend(id, [...matching, ...own]);
    return matching !== undefined;
  }

  async #download(request: ImageRequest): Promise<{ readonly id: string; readonly grants: readonly Grant[] }> {
    const { nodeImages, runtime } = this.#context;
    const podCredentials = new PodCredentials(this.#platform, this.#context, request);
    const offered = new Map<RegistryCredentials | undefined, readonly Grant[]>();
    const grants = [...objectGrants("pod", request.pod.metadata?.uid)];
    const pull: Pull = {
      image: request.image,
      signal: request.signal,
      credentialsFor: async (name) => {
        const candidates = await podCredentials.candidatesFor(name);
        for (const candidate of candidates) offered.set(candidate.credentials, candidate.grants);
        return candidates.map(({ credentials }) => credentials);
      },
      succeededWith: (credentials) => void grants.push(...(offered.get(credentials) ?? [everyPod])),
    };
    return { id: await (nodeImages?.pull(pull) ?? pullWithRuntime(runtime, pull)), grants };
  }
}

function isLatest(image: string): boolean {
  const last = image.slice(image.lastIndexOf("/") + 1);
  return !last.includes("@") && (!last.includes(":") || last.endsWith(":latest"));
}

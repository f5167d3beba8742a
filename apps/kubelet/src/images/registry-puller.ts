// Pulls as registries.yaml says: the kubelet downloads the image and streams it into the runtime (ADR 25).
import { addAbortListener } from "node:events";
import { messageOf } from "@triarch/base";
import { digestAlias, type ImageStore, type NodeRuntime } from "@triarch/cri";
import { localImage } from "@triarch/machine";
import type { Platform } from "@triarch/platform";
import {
  currentDigest,
  imageArchive,
  planPull,
  RegistryError,
  RegistrySession,
  resolveImage,
} from "@triarch/registries";
import type { PullPlan, Registries, ResolvedImage, Source } from "@triarch/registries";
import { loadArchive, untilVisible } from "./load-archive.ts";
import { withRemedy } from "./pull-remedy.ts";
import { pullWithRuntime, type Pull } from "./runtime-pull.ts";

interface RegistryPullerOptions {
  readonly registries: Registries;
  readonly runtime: Pick<NodeRuntime, "imageId" | "pullImage">;
  readonly store: ImageStore;
  readonly architecture: string;
  readonly warn: (message: string) => void;
}

export class RegistryPuller {
  readonly #platform: Platform;
  readonly #options: RegistryPullerOptions;
  /** The loads in flight, by name with digest. Each belongs to a pod, which bounds them. */
  readonly #loads = new Map<string, Promise<unknown>>();

  constructor(platform: Platform, options: RegistryPullerOptions) {
    this.#platform = platform;
    this.#options = options;
  }

  /** @returns the image's id. @throws Error with each endpoint's failure and its remedy */
  async pull(pull: Pull): Promise<string> {
    const { registries, runtime, warn } = this.#options;
    const plan = pull.image === localImage ? undefined : planPull(registries, pull.image);
    if (plan === undefined) return pullWithRuntime(runtime, pull);
    const attempts = plan.sources.map((source) => () => this.#pullFrom(source, plan, pull));
    if (plan.endsWithRuntime) attempts.push(() => pullWithRuntime(runtime, pull));
    const failures: string[] = [];
    for (const attempt of attempts) {
      try {
        const id = await attempt();
        if (failures.length > 0) warn(`pulled ${pull.image} from a later endpoint: ${failures.join("; ")}`);
        return id;
      } catch (error) {
        pull.signal.throwIfAborted();
        // The fallback of a registry that is listed with http:// would advise to list it.
        const isListed = plan.sources.some(({ url, upstream }) => upstream === undefined && url.startsWith("http:"));
        const isNoise = isListed && failures.length > 0 && messageOf(error).includes("HTTP response to HTTPS client");
        if (!isNoise) failures.push(messageOf(error));
      }
    }
    throw new Error(failures.join("; then "));
  }

  async #pullFrom(source: Source, plan: PullPlan, { credentialsFor, succeededWith, signal }: Pull): Promise<string> {
    const { registries } = this.#options;
    // Without a dot or a port, the host would be taken for a user of Docker Hub, and get that registry's secrets.
    const isNameable = /[.:]|^localhost$/.test(source.host);
    const given = isNameable ? await credentialsFor(`${source.host}/${source.repository}`) : [];
    let cause: unknown;
    for (const credentials of source.auth === undefined && given.length > 0 ? given : [...given, source.auth]) {
      using session = new RegistrySession(this.#platform, { registries, source, credentials, signal });
      try {
        const id = await this.#provide(session, plan, signal);
        succeededWith?.(credentials);
        return id;
      } catch (error) {
        cause = error;
        if (!(error instanceof RegistryError) || error.failure.code !== "denied") break;
      }
    }
    throw new Error(`${new URL(source.url).origin}: ${withRemedy(messageOf(cause), source.host)}`, { cause });
  }

  /** The manifest is read only for an image that the node lacks, because registries ration that. */
  async #provide(session: RegistrySession, plan: PullPlan, signal: AbortSignal): Promise<string> {
    let image: ResolvedImage | undefined;
    const resolve = async (): Promise<ResolvedImage> =>
      (image ??= await resolveImage(session, { version: plan.version, architecture: this.#options.architecture }));
    const digest = (await currentDigest(session, plan.version)) ?? (await resolve()).digest;
    return this.#inTurn(
      `${plan.name}@${digest}`,
      signal,
      async () => (await this.#storedId(namesOf(plan, digest))) ?? this.#store(session, await resolve(), plan, signal),
    );
  }

  /** Undefined unless all names refer to one image. */
  async #storedId(names: readonly string[]): Promise<string | undefined> {
    const ids = await Promise.all(names.map((name) => this.#options.runtime.imageId(name)));
    return new Set(ids).size === 1 ? ids[0] : undefined;
  }

  /** Replicas that start together download their image once. Each has shown its own credentials by now. */
  async #inTurn(key: string, signal: AbortSignal, load: () => Promise<string>): Promise<string> {
    const aborted = Promise.withResolvers<unknown>();
    using _listener = addAbortListener(signal, aborted.resolve);
    while (this.#loads.has(key) && !signal.aborted) await Promise.race([this.#loads.get(key), aborted.promise]);
    signal.throwIfAborted();
    const loading = load().finally(() => this.#loads.delete(key));
    this.#loads.set(key, Promise.allSettled([loading]));
    return loading;
  }

  async #store(session: RegistrySession, image: ResolvedImage, plan: PullPlan, signal: AbortSignal): Promise<string> {
    const { store } = this.#options;
    const names = namesOf(plan, image.digest);
    const storedId = (): Promise<string | undefined> => this.#storedId(names);
    // A mirror that converts manifests may have announced another digest.
    const present = await storedId();
    if (present !== undefined) return present;
    const format = store.archiveFormat;
    const written = format === "docker" ? names.map((name) => digestAlias(name) ?? name) : names;
    const load = (layers: ResolvedImage["layers"]): Promise<void> =>
      loadArchive(this.#platform, store, imageArchive(session, image, { format, names: written, layers }), signal);
    const missing = await store.missingLayers(image.layers);
    await load(missing).catch((error: unknown) => {
      if (signal.aborted || error instanceof RegistryError || missing.length === image.layers.length) throw error;
      // A layer may have been collected meanwhile.
      return load(image.layers);
    });
    const id = await untilVisible(this.#platform, storedId);
    if (id === undefined) throw new Error("the runtime does not have the image after loading it");
    return id;
  }
}

function namesOf({ name, version, isByDigest }: PullPlan, digest: string): readonly string[] {
  return [`${name}@${digest}`, ...(isByDigest ? [] : [`${name}:${version}`])];
}

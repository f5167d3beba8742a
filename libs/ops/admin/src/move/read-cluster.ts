// Reads a running cluster with GET requests. Only the groups that the check knows are requested, so an aggregated API
// that hangs is never waited for.
import { decodeStored, findResource } from "@triarch/api";
import { exactJson, type JsonObject } from "@triarch/apimachinery";
import { seededRng, utf8, utf8Text } from "@triarch/base";
import {
  ApiError,
  apiVersionOf,
  createKubeClient,
  type KubeClient,
  loadKubeconfig,
  type ResourceRef,
  TransportError,
} from "@triarch/client";
import { checkedNamespace, isChecked, type SourceObject, sourceObject, type Unseen } from "@triarch/migration";
import { messageOf, OperationError } from "@triarch/reporting";
import type { Abortable, WithPlatform } from "@triarch/platform";
import { qualifiedName } from "@triarch/recovery";
import { type SourceCluster, unseen, unseenSecrets } from "./source-cluster.ts";

const requestsInFlightMax = 4;
const requestTimeoutMs = 10_000;
const pageObjectsMax = 500;
/** Of one resource. Beyond it, the rest is reported as unseen. */
const pagesMax = 400;
/** After this many requests without a response, the cluster counts as down. */
const timeoutsMax = 12;

interface Discovery {
  readonly gitVersion?: string;
  readonly groups?: readonly { readonly name: string; readonly versions?: readonly { readonly version: string }[] }[];
  readonly resources?: readonly { name: string; kind: string; namespaced: boolean; verbs?: readonly string[] }[];
}

export async function readCluster(
  kubeconfig: string,
  { platform, signal }: WithPlatform & Abortable,
): Promise<SourceCluster> {
  const access = await loadKubeconfig(kubeconfig, { platform }).catch((cause: unknown) => {
    const remedy =
      "pass a kubeconfig of the old cluster, such as /etc/rancher/k3s/k3s.yaml or /etc/kubernetes/admin.conf";
    throw new OperationError("unreadable", messageOf(cause), { cause, remedy });
  });
  const options = { access, clock: platform.clock, rng: seededRng(platform.process.pid), requestTimeoutMs };
  const client = createKubeClient({ ...options, userAgent: "triarch-move-check", exactIntegers: true }, { platform });
  try {
    return await new ClusterReader(client, signal).read();
  } catch (cause) {
    signal?.throwIfAborted();
    if (!(cause instanceof ApiError || cause instanceof TransportError)) throw cause;
    const isRejected = cause instanceof ApiError && cause.code < 500;
    throw new OperationError(
      isRejected ? "rejected" : "unavailable",
      `cannot read ${access.servers[0]}: ${cause.message}`,
      {
        cause,
        remedy: isRejected
          ? "use a kubeconfig whose user may list the cluster's objects"
          : "check the kubeconfig's server with kubectl, or pass a snapshot instead",
      },
    );
  } finally {
    await client.close();
  }
}

class ClusterReader {
  readonly #client: KubeClient;
  readonly #abortable: { readonly signal?: AbortSignal };
  readonly #unseen: Unseen[] = [];
  #timeouts = 0;
  #lastFailure: Error | undefined;

  constructor(client: KubeClient, signal: AbortSignal | undefined) {
    this.#client = client;
    this.#abortable = signal === undefined ? {} : { signal };
  }

  async read(): Promise<SourceCluster> {
    const { groups = [] } = await this.#get("/apis");
    const versions = [{ name: "", versions: [{ version: "v1" }] }, ...groups]
      .filter(({ name }) => isChecked({ group: name }))
      .flatMap(({ name, versions: served = [] }) => served.map(({ version }) => ({ group: name, version })));
    const [version] = await this.#attempt("version", async () => [(await this.#get("/version")).gitVersion]);
    const served = await inTurns(versions, (groupVersion) => this.#discover(groupVersion));
    const objects = await inTurns(oneVersionOfEach(served), (ref) => this.#list(ref));
    if (objects.length === 0 && this.#lastFailure !== undefined) throw this.#lastFailure;
    const sorted = this.#unseen.toSorted((left, right) => (left.resource < right.resource ? -1 : 1));
    return { version, objects, findings: [], unseen: [unseenSecrets, ...sorted] };
  }

  #discover({ group, version }: Pick<ResourceRef, "group" | "version">): Promise<ResourceRef[]> {
    const apiVersion = group === "" ? version : `${group}/${version}`;
    return this.#attempt(apiVersion, async () => {
      const { resources = [] } = await this.#get(`/${group === "" ? "api" : "apis"}/${apiVersion}`);
      return resources
        .filter(
          ({ name, verbs = [] }) =>
            verbs.includes("list") && /^[a-z0-9]+$/.test(name) && isChecked({ group, resource: name }),
        )
        .map(({ name, kind, namespaced }) => ({ group, version, resource: name, kind, namespaced }));
    });
  }

  /** A failure keeps the pages before it. */
  async #list(ref: ResourceRef): Promise<SourceObject[]> {
    const objects: SourceObject[] = [];
    const namespace = checkedNamespace(ref);
    const options = { limit: pageObjectsMax, ...(namespace !== undefined && { namespace }), ...this.#abortable };
    await this.#attempt(qualifiedName(ref), async () => {
      let token = "";
      for (let page = 0; page < pagesMax; page += 1) {
        const { items, metadata } = await this.#client.list<JsonObject>(ref, {
          ...options,
          ...(token !== "" && { continue: token }),
        });
        objects.push(...(items ?? []).map((item) => sourceObject(asStored(ref, item))));
        token = metadata.continue ?? "";
        if (token === "") return [];
      }
      this.#unseen.push(unseen(qualifiedName(ref), `only the first ${objects.length} were read`));
      return [];
    });
    return objects;
  }

  /** Records a failure that concerns only this resource. */
  async #attempt<Item>(resource: string, read: () => Promise<Item[]>): Promise<Item[]> {
    try {
      return await read();
    } catch (error) {
      this.#abortable.signal?.throwIfAborted();
      if (error instanceof TransportError) this.#timeouts += 1;
      const isPartial =
        error instanceof ApiError
          ? error.code !== 401
          : error instanceof TransportError && this.#timeouts < timeoutsMax;
      if (!isPartial) throw error;
      this.#lastFailure = error as Error;
      this.#unseen.push(
        unseen(resource, error instanceof ApiError && error.code === 403 ? "forbidden" : messageOf(error)),
      );
      return [];
    }
  }

  async #get(path: string): Promise<Discovery> {
    const { statusCode, body } = await this.#client.raw({ method: "GET", path, ...this.#abortable });
    const document = statusCode === 200 ? jsonOf(body) : undefined;
    if (document !== undefined) return document;
    const message =
      statusCode === 200 ? `${path} is not a document of Kubernetes` : `${path} returned HTTP ${statusCode}`;
    throw new ApiError(statusCode, { message });
  }
}

function jsonOf(body: Uint8Array): Discovery | undefined {
  try {
    return (JSON.parse(utf8Text(body)) as Discovery | null) ?? undefined;
  } catch {
    return undefined;
  }
}

/** The version that triarch serves, or else the server's preferred one, which it lists first. */
function oneVersionOfEach(refs: readonly ResourceRef[]): ResourceRef[] {
  return [...Map.groupBy(refs, qualifiedName).values()].flatMap(
    (versions) => versions.find(isServed) ?? versions.slice(0, 1),
  );
}

function isServed({ group, version, resource }: ResourceRef): boolean {
  return findResource(group, version, resource) !== undefined;
}

/** A list's items have no kind. The restore converts some beta versions, so the check does too. */
function asStored(ref: ResourceRef, item: JsonObject): JsonObject {
  const object = { ...item, apiVersion: apiVersionOf(ref), kind: ref.kind };
  return isServed(ref) ? object : decodeStored(utf8(exactJson(object))).object;
}

/** The results in the order of the inputs. */
async function inTurns<Input, Item>(
  inputs: readonly Input[],
  read: (input: Input) => Promise<Item[]>,
): Promise<Item[]> {
  const results: Item[][] = [];
  const pending = inputs.entries();
  const work = async (): Promise<void> => {
    for (const [index, input] of pending) results[index] = await read(input);
  };
  await Promise.all(Array.from({ length: requestsInFlightMax }, work));
  return results.flat();
}

// Passes a standby's request for changes on to the kubelet that holds its volumes (ADR 33).
import {
  badRequest,
  changesPath,
  copyingNodesOf,
  forbiddenRequest,
  localPathNode,
  methodNotAllowed,
  parseChangesRequest,
  serviceUnavailable,
  StatusError,
  tooManyRequests,
  type ChangesRequest,
  type PersistentVolume,
} from "@triarch/apimachinery";
import { nodeNameOf } from "@triarch/auth";
import { connectionFailureText, utf8Text } from "@triarch/base";
import { request as send } from "undici";
import type { ApiRequest, ApiResponse } from "../request/response.ts";
import { passBody } from "../tunnel/pass-body.ts";
import type { Api } from "./api.ts";
import { coreObjects } from "./extension-routes.ts";
import { kubeletsOf, nodeNamed } from "./pod-on-node.ts";

/** Flow control does not count these requests. */
const nodeRequestsMax = 16;
const bodyBytesMax = 40_000;
const volumesResource = { group: "", resource: "persistentvolumes" };

export class StandbyChanges {
  /** By the caller, while it has requests in flight. */
  readonly #counts = new Map<string, number>();

  /** @throws StatusError */
  async handle(api: Api, request: ApiRequest): Promise<ApiResponse> {
    if (request.method !== "POST") throw new StatusError(methodNotAllowed());
    const caller = nodeNameOf(request.user);
    if (caller === undefined) throw new StatusError(forbiddenRequest(volumesResource, "", "the caller is no node"));
    const wanted = request.body.length > bodyBytesMax ? undefined : parseChangesRequest(utf8Text(request.body));
    if (wanted === undefined) throw new StatusError(badRequest("the body is not a standby's request for changes"));
    const leave = this.#enter(caller);
    try {
      const { statusCode, body } = await forward(api, caller, wanted, request.signal());
      body.once("close", leave);
      const contentType = "application/octet-stream";
      return { kind: "stream", statusCode, contentType, headers: {}, run: (sink) => passBody([], body, sink) };
    } catch (error) {
      leave();
      throw error;
    }
  }

  #enter(caller: string): () => void {
    const count = this.#counts.get(caller) ?? 0;
    if (count === nodeRequestsMax) throw new StatusError(tooManyRequests("too many copies of volumes are in flight"));
    this.#counts.set(caller, count + 1);
    return () => {
      const left = (this.#counts.get(caller) ?? 1) - 1;
      if (left === 0) this.#counts.delete(caller);
      else this.#counts.set(caller, left);
    };
  }
}

async function forward(api: Api, caller: string, wanted: ChangesRequest, signal: AbortSignal) {
  const holder = await holderOf(api, caller, wanted);
  const [node, kubelets] = [await nodeNamed(api, holder), kubeletsOf(api)];
  const query = new URLSearchParams({ node: caller, request: JSON.stringify(wanted) });
  const options = { dispatcher: kubelets.dispatcher, method: "POST", signal };
  return send(`${kubelets.urlOf(node)}${changesPath}?${query.toString()}`, options).catch((cause: unknown) => {
    throw new StatusError(serviceUnavailable(`cannot reach ${holder}: ${connectionFailureText(cause)}`), { cause });
  });
}

/** @throws StatusError 403 unless the caller stands by for all of the volumes, and one node holds them */
async function holderOf({ registry }: Api, caller: string, { volumes }: ChangesRequest): Promise<string> {
  const objects = coreObjects(registry.store);
  const holderOfOne = async (name: string): Promise<string | undefined> => {
    const volume = (await objects.get("persistentvolumes", "", name, "linearizable")) as PersistentVolume | undefined;
    if (volume !== undefined && copyingNodesOf(volume).includes(caller)) return localPathNode(volume);
    throw new StatusError(forbiddenRequest(volumesResource, name, `node ${caller} does not stand by for it`));
  };
  const [holder, ...others] = new Set(await Promise.all(volumes.map(({ name }) => holderOfOne(name))));
  if (holder === undefined || others.length > 0) throw new StatusError(badRequest("the volumes have several holders"));
  return holder;
}

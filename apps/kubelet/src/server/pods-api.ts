// The Pods API (KEP 4188): programs on the node read its pods over a Unix socket, without the API server. Only root can
// connect. A pod is sent as the protobuf message of `v1.Pod`, with the status that this kubelet computed last.
import type { Pod } from "@triarch/apimachinery";
import { messageOf } from "@triarch/base";
import { grpcCodes, handle, type Handler, GrpcError, method } from "@triarch/grpc";
import type { Platform } from "@triarch/platform";
import { field, message } from "@triarch/protobuf";
import { uidOf } from "../model/pod-containers.ts";
import { podEvents, type PodSource } from "./pod-events.ts";
import { SocketApi } from "./socket-api.ts";

const empty = message({});
const eventTypes = { added: 1, modified: 2, deleted: 3, synced: 4 } as const;

export const podsMethods = {
  list: method("/v1alpha1.Pods/ListPods", empty, message({ pods: field.bytesList(1) })),
  get: method("/v1alpha1.Pods/GetPod", message({ podUid: field.string(1) }), message({ pod: field.bytes(1) })),
  watch: method("/v1alpha1.Pods/WatchPods", empty, message({ type: field.integer(1), pod: field.bytes(2) })),
};

export class PodsApi extends SocketApi {
  /** @param isSynced whether the kubelet knows all its pods */
  constructor(platform: Platform, socket: string, pods: PodSource, isSynced: () => boolean) {
    super(platform, socket, handlersOf(pods, isSynced));
  }
}

function handlersOf(pods: PodSource, isSynced: () => boolean): readonly Handler[] {
  const prepare = async (): Promise<(pod: Pod) => Uint8Array> => {
    if (!isSynced()) throw new GrpcError(grpcCodes.failedPrecondition, "Kubelet is initializing");
    return podEncoder();
  };
  return [
    handle(podsMethods.list, async () => {
      const encode = await prepare();
      return {
        pods: pods
          .uids()
          .flatMap((uid) => pods.localPod(uid) ?? [])
          .map(encode),
      };
    }),
    handle(podsMethods.get, async ({ podUid }) => {
      const encode = await prepare();
      const pod = pods.localPod(podUid);
      if (pod === undefined) throw new GrpcError(grpcCodes.notFound, `pod with UID ${podUid} not found`);
      return { pod: encode(pod) };
    }),
    handle(podsMethods.watch, async function* (_request, signal) {
      const encode = await prepare();
      for await (const { type, pod } of podEvents(pods, signal))
        yield { type: eventTypes[type], pod: pod && encode(pod) };
    }),
  ];
}

/** The encoder has a table of all fields of a pod, so only a node on which this API is used loads it. */
async function podEncoder(): Promise<(pod: Pod) => Uint8Array> {
  const { encodePod } = await import("./pod-protobuf.ts");
  return (pod) => {
    try {
      return encodePod(pod);
    } catch (cause) {
      // Only the manifest of a static pod can hold a value of the wrong type.
      throw new GrpcError(grpcCodes.internal, `failed to marshal pod ${uidOf(pod)}: ${messageOf(cause)}`, {
        cause,
      });
    }
  };
}

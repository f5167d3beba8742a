// One call of grpc.health.v1.Health/Check.
import { messageOf } from "@triarch/base";
import { GrpcClient, GrpcError, grpcCodes, method } from "@triarch/grpc";
import type { Platform } from "@triarch/platform";
import { field, message } from "@triarch/protobuf";
import { probeUserAgent } from "./user-agent.ts";

const check = method(
  "/grpc.health.v1.Health/Check",
  message({ service: field.string(1) }),
  message({ status: field.integer(1) }),
);
const statusNames = ["UNKNOWN", "SERVING", "NOT_SERVING", "SERVICE_UNKNOWN"];
/** The default of Go's gRPC client, which Kubernetes' kubelet uses. */
const responseBytesMax = 4 * 1024 * 1024;

/** @throws Error unless the service reports SERVING */
export async function grpcCheck(
  platform: Platform,
  authority: string,
  service: string,
  signal: AbortSignal,
): Promise<void> {
  const client = new GrpcClient({
    name: authority,
    timers: platform.timers,
    headers: { "user-agent": probeUserAgent },
    responseBytesMax,
    connect: () => platform.network.connectHttp2(`http://${authority}`, {}),
  });
  try {
    const { status } = await client.call(check, { service }, { signal });
    const name = statusNames[status] ?? status;
    if (name !== "SERVING") throw new Error(`service unhealthy (responded with "${name}")`);
  } catch (error) {
    if (!(error instanceof GrpcError) || error.code === grpcCodes.unavailable) throw error;
    throw new Error(`health rpc failed with code ${error.code} ${messageOf(error)}`, { cause: error });
  } finally {
    client.close();
  }
}

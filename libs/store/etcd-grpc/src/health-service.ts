// grpc.health.v1.Health. The only service name is the empty one, which covers the whole server.
import * as proto from "@triarch/etcd-proto";
import type { EtcdServer } from "@triarch/etcd-server";
import type { Platform } from "@triarch/platform";
import { serverStream, unary } from "./grpc-server.ts";
import type { Service } from "./services.ts";
import { GrpcError, grpcCodes } from "./status.ts";

const { serving, notServing, serviceUnknown } = proto.ServingStatus;
/** No event reports a joining member's first snapshot. */
const joinPollMs = 1_000;

export function healthService(
  platform: Platform,
  server: Pick<EtcdServer, "hasState" | "leaderId" | "onLeaderChange">,
): Service {
  const now = (): number => (isServing(server) ? serving : notServing);
  return {
    "grpc.health.v1.Health/Check": unary(proto.HealthCheckRequest, proto.HealthCheckResponse, async ({ service }) => {
      if (service !== "") throw new GrpcError(grpcCodes.notFound, "unknown service");
      return { status: now() };
    }),
    "grpc.health.v1.Health/Watch": serverStream(
      proto.HealthCheckRequest,
      proto.HealthCheckResponse,
      ({ service }, out, { signal }) =>
        new Promise((resolve) => {
          let sentStatus: number | undefined;
          const sendStatus = (): void => {
            const status = service === "" ? now() : serviceUnknown;
            if (status !== sentStatus) out.send({ status });
            sentStatus = status;
          };
          sendStatus();
          const stop = server.onLeaderChange(sendStatus);
          const poll = server.hasState() ? undefined : platform.timers.every(joinPollMs, sendStatus);
          const end = (): void => {
            poll?.cancel();
            stop();
            resolve();
          };
          if (signal.aborted) end();
          else signal.addEventListener("abort", end, { once: true });
        }),
    ),
  };
}

/** A member without state or without a leader can neither write nor serve linearizable reads. */
export function isServing(server: Pick<EtcdServer, "hasState" | "leaderId">): boolean {
  return server.hasState() && server.leaderId() !== 0n;
}

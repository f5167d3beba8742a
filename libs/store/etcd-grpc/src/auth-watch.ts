import { AuthError } from "@triarch/etcd-auth";
import type { EtcdServer } from "@triarch/etcd-server";
import { grpcCodes } from "./status.ts";

/**
 * Returns the reason why the caller may not watch the range, or undefined if it may. The reason is formatted like a Go
 * client's error, which is how etcd reports it inside the stream.
 */
export function watchDenialReason(
  server: Pick<EtcdServer, "mayWatch">,
  range: { readonly key: Uint8Array; readonly rangeEnd: Uint8Array },
): string | undefined {
  try {
    server.mayWatch(range);
    return undefined;
  } catch (error) {
    if (!(error instanceof AuthError)) throw error;
    return `rpc error: code = ${codeNames[error.grpcStatus] ?? "Unknown"} desc = ${error.message}`;
  }
}

const codeNames: Readonly<Record<number, string>> = {
  [grpcCodes.invalidArgument]: "InvalidArgument",
  [grpcCodes.permissionDenied]: "PermissionDenied",
  [grpcCodes.unauthenticated]: "Unauthenticated",
};

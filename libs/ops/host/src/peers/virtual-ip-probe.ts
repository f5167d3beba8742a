// GET /v1/virtual-ip on a server's supervisor port. It needs neither a quorum nor a client certificate.
import type { VirtualIpReport } from "@triarch/plans";
import type { WithPlatform } from "@triarch/platform";
import type { JsonRequest } from "@triarch/supervisor";
import { callServer } from "../join/join-client.ts";

/** A client that accepts this type gets a stream of responses, one on each line. */
export const reportsContentType = "application/vnd.triarch.virtual-ip-reports";

export interface VirtualIpResponse {
  /** The address that this server holds or is about to hold. */
  readonly held?: string | undefined;
  /** Its setting. */
  readonly address?: string | undefined;
  readonly election?: VirtualIpReport | undefined;
  /** Why its last attempt to hold the address failed. */
  readonly problem?: string | undefined;
}

/** @throws OperationError "unavailable" */
export function probeVirtualIp(
  server: { readonly apiUrl: string; readonly caPem: string },
  options: JsonRequest,
  { platform }: WithPlatform,
): Promise<VirtualIpResponse> {
  return callServer<VirtualIpResponse>(server, "virtual-ip", { ...options, platform });
}

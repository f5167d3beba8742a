// GET /v1/virtual-ip on a server's supervisor port. It needs neither a quorum nor a client certificate.
import type { JsonRequest } from "@triarch/supervisor";
import { callServer } from "../join/join-client.ts";

export interface VirtualIpResponse {
  /** The address that this server holds or is about to hold. */
  readonly held?: string | undefined;
}

/** @throws HttpFailure 404 from a server of 0.2.0; OperationError "unavailable" */
export async function probeVirtualIp(
  server: { readonly apiUrl: string; readonly caPem: string },
  options: JsonRequest,
): Promise<string | undefined> {
  return (await callServer<VirtualIpResponse>(server, "virtual-ip", undefined, options)).held;
}

// The runtime closes its socket as soon as it has written a command's exit. Input that arrives after that resets the
// connection, which discards the output that is still in the runtime's send buffer. The close itself waits behind that
// output, so the kernel is asked for it right before each write.
import type { Socket } from "node:net";
import { readPastFailedWrites } from "@triarch/net";
import { peerClosedCheck } from "./peer-state.ts";

/** After this call, what is written to the local connection is dropped once its other end has closed. */
export function dropLateInput(socket: Socket): void {
  readPastFailedWrites(socket, peerClosedCheck(socket));
}

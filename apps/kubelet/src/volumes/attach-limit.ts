// A pod whose volume exceeds the node's attach limit fails, so that its controller replaces it on another node.
import { ConfigError } from "../containers/config-source.ts";
import type { PodFailure } from "../model/pod-containers.ts";

export class AttachLimitError extends ConfigError {
  constructor() {
    super("Node has reached its volume attachment limit");
  }
}

/** Undefined for an error after which the pod should wait and try again. */
export function attachLimitFailure(error: unknown): PodFailure | undefined {
  if (!(error instanceof Error)) return undefined;
  if (!(error instanceof AttachLimitError)) return attachLimitFailure(error.cause);
  return { reason: "VolumeAttachmentLimitExceeded", message: `Pod was rejected: ${error.message}` };
}

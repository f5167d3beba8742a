/** Kubernetes' words for a missing pod network. They begin a Ready condition's message only if nothing else is wrong. */
export const networkNotReadyMessage = "container runtime network not ready";

/** Kubernetes gives every cause of an unready node the same reason, so this is the one place that reads the message. */
export function lacksOnlyNetwork({ message = "" }: { readonly message?: string | undefined } = {}): boolean {
  return message.startsWith(networkNotReadyMessage);
}

/** Kubernetes' words for a missing pod network. They begin a Ready condition's message only if nothing else is wrong. */
export const networkNotReadyMessage = "container runtime network not ready";

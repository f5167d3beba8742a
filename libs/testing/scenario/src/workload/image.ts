/** Each host builds it, so real containers need no registry. */
export const image = "triarch/busybox:local";

/** A container that waits, and exits on SIGTERM. */
export const idleContainer = { image, command: ["sh", "-c", "trap exit TERM; sleep 86400 & wait"] };

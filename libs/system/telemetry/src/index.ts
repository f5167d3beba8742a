export * from "./internal.ts";
// These take the place of the exports of the same names above.
export { createLogger, logFd, serveLiveness, startHealthServer } from "./compat/platform.ts";
/** @deprecated The name of earlier releases. */
export { manageThreadMemory as shrinkWhenIdle } from "./thread-memory.ts";

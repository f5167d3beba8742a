export * from "./internal.ts";
// These take the place of the exports of the same names above.
export { createLogger, logFd, serveLiveness, startHealthServer } from "./compat/platform.ts";

export * from "./internal.ts";
// These take the place of the exports of the same names above.
export { createStreamingServer } from "./compat/platform.ts";

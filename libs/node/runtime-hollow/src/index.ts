export type * from "@triarch/cri";
export { createHollowRuntime } from "./hollow-runtime.ts";
export type { HollowRuntimeOptions } from "./hollow-runtime.ts";

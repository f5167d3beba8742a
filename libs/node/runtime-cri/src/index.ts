export { createCriRuntime } from "./cri-runtime.ts";
export type { CriRuntimeOptions } from "./cri-runtime.ts";
export { criVersion, removeCriPods } from "./maintenance.ts";
export { criPluginDirs, providerNetworkCheck } from "./network.ts";

export { createCriRuntime } from "./cri-runtime.ts";
export { importIntoCri, streamIntoCri } from "./image-store.ts";
export { criImageFolder, criVersion, removeCriPods } from "./maintenance.ts";
export { criPluginDirs, providerNetworkCheck } from "./network.ts";
export { sandboxImageProblem } from "./sandbox-image.ts";

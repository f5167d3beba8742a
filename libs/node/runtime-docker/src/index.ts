export { createDockerRuntime } from "./docker-runtime.ts";
export { imageFolderOf, readEngineInfo } from "./image-folder.ts";

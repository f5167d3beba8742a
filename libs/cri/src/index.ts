export * from "./container-runtime.ts";
export { type CommandEnd, type ContainerStreams } from "./container-streams.ts";

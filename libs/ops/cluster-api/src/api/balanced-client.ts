// A module of its own, so that undici and the YAML parser are loaded only by the commands that use this client.
export { kubeClientFromFile } from "@triarch/client";

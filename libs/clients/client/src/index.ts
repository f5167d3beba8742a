export * from "./internal.ts";
// These take the place of the exports of the same names above.
export {
  createKubeClient,
  kubeClientFromFile,
  loadKubeconfig,
  parseKubeconfig,
  readKubeconfig,
  startKubeconfigRelay,
  startRelay,
} from "./compat/platform.ts";

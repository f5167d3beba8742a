// What is bundled: the name of each file in dist/, and its source.

/** Long-running programs, and the threads and helper processes that they start by file name. */
export const programEntries: Readonly<Record<string, string>> = {
  apiserver: "apps/apiserver/src/main.ts",
  scheduler: "apps/scheduler/src/main.ts",
  "controller-manager": "apps/controller-manager/src/main.ts",
  kubelet: "apps/kubelet/src/main.ts",
  "node-guard": "apps/node-guard/src/main.ts",
  "kube-proxy": "apps/kube-proxy/src/main.ts",
  "store-thread": "apps/apiserver/src/store-thread.ts",
  "volume-gateway": "apps/apiserver/src/volume-gateway.ts",
  "yaml-worker": "libs/control/apiserver/src/codec/yaml-worker.ts",
  "large-object-worker": "libs/control/apiserver/src/large-objects/large-object-worker.ts",
  "password-worker": "libs/store/etcd-server/src/auth/password-worker.ts",
  "transfer-worker": "libs/ops/backups/src/storage/transfer-worker.ts",
  "verify-worker": "libs/store/etcd-server/src/snapshot/verify-worker.ts",
  "pod-socket-worker": "libs/node/cri/src/pod-connections/socket-worker.ts",
  "file-helper": "apps/kubelet/src/volumes/isolation/file-helper.ts",
};

/** These import programs as libraries, so they are bundled separately, with `import.meta.main` false. */
export const commandEntries: Readonly<Record<string, string>> = {
  cli: "apps/triarch/src/main.ts",
  // The same without its start, for the tests that run many commands in one process.
  "command-line": "apps/triarch/src/cli/run.ts",
  "validation-worker": "libs/ops/recovery/src/validation/validation-worker.ts",
  "kms-worker": "libs/kube/encryption/src/kms/kms-worker.ts",
  "flood-worker": "libs/ops/drill/src/overload/flood-worker.ts",
  "test-server": "apps/triarch/src/testing/test-server.ts",
  "server-process": "apps/triarch/src/testing/faults/server-process.ts",
  "envtest-apiserver": "apps/triarch/src/testing/envtest/envtest-apiserver.ts",
  "envtest-etcd": "apps/triarch/src/testing/envtest/envtest-etcd.ts",
};

/** The console's page, for the browser. Its stylesheet is imported by the script, and gets the same name. */
export const pageEntries: readonly { readonly in: string; readonly out: string }[] = [
  { in: "apps/console/src/main.tsx", out: "console-page" },
  { in: "apps/console/src/index.html", out: "console-page" },
  { in: "apps/console/src/icon.svg", out: "console-icon" },
];

/** Runs in the user's own process. */
export const testingEntry = "apps/triarch/src/testing/index.ts";

/** Every program imports it, to load its chunks. */
export const loaderEntry = "tools/build/runtime/loader.ts";

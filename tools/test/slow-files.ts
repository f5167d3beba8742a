// The tests of packages that the integration tier runs instead of `npm test`, as globs relative to the repository.

/** They share the machine's container engine and its addresses. */
export const containerFiles: readonly string[] = [
  "apps/kubelet/test/{docker,containerd}-*.test.ts",
  "libs/node/runtime-docker/test/docker-runtime.test.ts",
];

/** They move much data, measure memory, start programs or wait for real time. */
export const slowFiles: readonly string[] = [];

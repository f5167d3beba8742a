import { defineConfig, type OxlintOverride } from "oxlint";
import { workspacePackages } from "./tools/lint/packages.js";

const coreFolders = workspacePackages(import.meta.dirname)
  .filter(({ manifest }) => manifest.nx?.tags?.includes("layer:core"))
  .map(({ folder }) => folder);

const simulatedFolders = [
  "apps/{apiserver,controller-manager,kubelet,node-guard,scheduler,triarch}",
  "libs/{clients,kube,ops,store,system}/*",
  "libs/control/apiserver",
  "libs/node/{cri,runtime-hollow,streaming,volumes}",
];
/** These act on the real machine wherever they run, so no simulated scenario may reach them. */
const unsimulatedFiles = [
  "apps/triarch/src/testing/**",
  "apps/kubelet/src/volumes/isolation/file-helper.ts",
  "libs/clients/client/src/credentials.ts",
  "libs/control/apiserver/src/tunnel/service-resolver.ts",
  "libs/kube/encryption/src/**",
  "libs/ops/{console,drill}/src/**",
  "libs/ops/supervisor/src/faults/*",
  "libs/ops/supervisor/src/processes/ps.ts",
  "libs/node/cri/src/{*,pod-connections/*}.ts",
  "libs/system/grpc/src/{server,socket-client}.ts",
  "libs/system/platform/src/**",
  "libs/system/machine/src/{containerd,docker-engine,local-image,system-packages}.ts",
  "libs/system/telemetry/src/thread-memory.ts",
];

/** In each of these, a folder imports only the folders after it. */
const folderOrders = {
  "libs/kube/api": [
    "custom",
    "policies",
    "quota",
    "previous-release",
    "kinds",
    "tables",
    "validation",
    "openapi",
    "discovery",
    "descriptions",
    "apply",
    "patch",
    "decoding",
    "defaults",
    "conversion",
    "protobuf",
    "structure",
    "cron",
    "schema",
    "generated",
  ],
  "libs/ops/plans": ["pools", "lifecycle", "volumes", "rollout", "virtual-ip", "keys", "host", "model", "settings"],
  "libs/ops/backups": ["volumes", "controller", "replay", "storage", "format", "catalog", "policy", "io"],
  "libs/ops/recovery": [
    "quorum",
    "restore",
    "namespace",
    "volumes",
    "inspect",
    "copy",
    "present",
    "validation",
    "stores",
    "source",
    "kine",
    "rows",
  ],
  "libs/ops/admin": [
    "bundle",
    "doctor",
    "forecast",
    "move",
    "proxy",
    "members",
    "lifecycle",
    "config",
    "credentials",
    "snapshots",
    "notifier",
    "status",
    "notify",
    "volumes",
    "backup-state",
    "deployment",
    "cluster",
  ],
  "libs/ops/console": ["server", "topics", "actions", "cluster"],
  "libs/ops/supervisor": ["faults", "control", "lasting", "processes"],
  "libs/ops/cluster-api": ["enrollment", "objects", "store", "admin", "api"],
  "libs/ops/host-files": ["processes", "credentials", "topology", "specs", "settings"],
  "libs/ops/host": [
    "local",
    "run",
    "sites",
    "port",
    "installed",
    "virtual-ip",
    "reconcile",
    "notify",
    "keys",
    "peers",
    "join",
    "teardown",
    "migrations",
    "checks",
    "systemd",
    "network",
    "machine",
    "controllers",
  ],
  "libs/node/volumes": ["standby", "restore", "points", "pool", "restic", "programs"],
  "apps/kubelet": [
    "config",
    "server",
    "copies",
    "static",
    "node",
    "resources",
    "pods",
    "admission",
    "probes",
    "devices",
    "images",
    "volumes",
    "containers",
    "metrics",
    "model",
    "generated",
  ],
};

/** A request flows from transport through filters and handlers to the registry, and from there to storage. */
const apiServerFolders = [
  "kube-flags",
  "server",
  "configuration",
  "manifests",
  "transport",
  "filters",
  "audit",
  "flow-control",
  "controllers",
  "large-objects",
  "handlers",
  "monitoring",
  "bootstrap",
  "resource-metrics",
  "aggregation",
  "codec",
  "registry",
  "admission",
  "services",
  "resources",
  "kms",
  "kubelet",
  "tunnel",
  "identity",
  "served-release",
  "request",
  "generated",
];

const typeScriptRules = [
  "await-thenable",
  "ban-ts-comment",
  "no-array-delete",
  "no-base-to-string",
  "no-duplicate-enum-values",
  "no-duplicate-type-constituents",
  "no-empty-object-type",
  "no-explicit-any",
  "no-extra-non-null-assertion",
  "no-floating-promises",
  "no-for-in-array",
  "no-implied-eval",
  "no-misused-new",
  "no-misused-promises",
  "no-namespace",
  "no-non-null-asserted-optional-chain",
  "no-redundant-type-constituents",
  "no-require-imports",
  "no-this-alias",
  "no-unnecessary-type-assertion",
  "no-unnecessary-type-constraint",
  "no-unsafe-argument",
  "no-unsafe-assignment",
  "no-unsafe-call",
  "no-unsafe-declaration-merging",
  "no-unsafe-enum-comparison",
  "no-unsafe-function-type",
  "no-unsafe-member-access",
  "no-unsafe-return",
  "no-unsafe-unary-minus",
  "no-wrapper-object-types",
  "only-throw-error",
  "prefer-as-const",
  "prefer-namespace-keyword",
  "prefer-promise-reject-errors",
  "restrict-plus-operands",
  "triple-slash-reference",
  "unbound-method",
  "consistent-type-imports",
];
const languageRules = [
  "no-array-constructor",
  "no-unused-expressions",
  "eqeqeq",
  "no-console",
  "no-var",
  "prefer-const",
  "prefer-rest-params",
  "prefer-spread",
];
const plainRules = [...typeScriptRules.map((name) => `typescript/${name}`), ...languageRules];

const overrides: OxlintOverride[] = [
  {
    files: ["**/*.{ts,tsx}"],
    rules: {
      ...Object.fromEntries(plainRules.map((name) => [name, "error"] as const)),
      "layers/downward-imports": "error",
      "typescript/switch-exhaustiveness-check": ["error", { considerDefaultExhaustiveForUnions: true }],
      "typescript/restrict-template-expressions": ["error", { allowNumber: true, allowBoolean: true }],
      "no-unused-vars": ["error", { argsIgnorePattern: "^_", varsIgnorePattern: "^_" }],
    },
  },
  {
    // The pure core: time, randomness and I/O are passed in.
    files: coreFolders.map((folder) => `${folder}/src/**/*.ts`),
    rules: {
      "no-restricted-imports": [
        "error",
        { patterns: [{ group: ["node:*"], message: "core packages are pure: no node: imports" }] },
      ],
      "no-restricted-globals": [
        "error",
        ...["Date", "setTimeout", "setInterval", "setImmediate", "fetch", "process", "performance", "Buffer"].map(
          (name) => ({
            name,
            message: "core packages are pure: take it as an argument",
          }),
        ),
      ],
      "no-restricted-properties": ["error", { object: "Math", property: "random", message: "pass an Rng in" }],
    },
  },
  ...Object.entries({ ...folderOrders, "libs/control/apiserver": apiServerFolders }).map(
    ([folder, order]): OxlintOverride => ({
      files: [`${folder}/src/**/*.ts`],
      rules: { "imports/folder-order": ["error", { root: `${import.meta.dirname}/${folder}/src`, order }] },
    }),
  ),
  {
    // What the simulated cluster runs has its effects through the platform (ADR 22).
    files: simulatedFolders.map((folder) => `${folder}/src/**/*.ts`),
    excludeFiles: unsimulatedFiles,
    rules: { "effects/through-platform": "error" },
  },
  {
    // A thread's entry point needs no exception, because `runIfThread` passes it the platform.
    files: simulatedFolders.map((folder) => `${folder}/src/**/*.ts`),
    excludeFiles: [...unsimulatedFiles, "apps/*/src/main.ts", "apps/apiserver/src/volume-gateway.ts"],
    rules: { "effects/no-system-platform": "error" },
  },
  {
    files: ["{libs,apps}/**/src/**/*.ts"],
    rules: { "effects/no-default-platform": "error" },
  },
  {
    // The cluster controllers have their effects through ports, which `system/` implements.
    files: ["libs/ops/host/src/controllers/**/*.ts"],
    excludeFiles: ["libs/ops/host/src/controllers/system/*.ts"],
    rules: {
      "no-restricted-imports": [
        "error",
        { patterns: [{ group: ["node:*", "node:*/*", "!node:util", "!node:crypto"], message: "use a port" }] },
      ],
      "no-restricted-globals": ["error", "performance", "setTimeout", "setInterval", "fetch", "process"],
      "no-restricted-properties": ["error", { object: "Date", property: "now", message: "use the clock port" }],
    },
  },
  {
    files: ["apps/{kubelet,kube-proxy,scheduler}/src/**/*.ts"],
    rules: { "no-restricted-imports": ["error", { name: "@triarch/api", message: "use @triarch/apimachinery" }] },
  },
  {
    files: ["{libs,apps}/**/src/**/*.ts"],
    // The protobuf codec is mutually recursive, like the messages that it encodes.
    excludeFiles: ["libs/kube/api/src/protobuf/{decoder,encoder,special-values}.ts"],
    rules: { "imports/no-runtime-cycle": "error" },
  },
  {
    // tap schedules a `t.test(...)` itself; the promise it returns needs no await.
    files: ["**/test/**/*.ts"],
    rules: {
      "typescript/no-floating-promises": [
        "error",
        {
          allowForKnownSafeCalls: ["test"],
        },
      ],
    },
  },
  {
    // Make functions from tables that are part of this program.
    files: ["libs/system/protobuf/src/compile.ts", "libs/kube/api/src/structure/plain-reader.ts"],
    rules: { "typescript/no-implied-eval": "off" },
  },
  {
    // Command-line programs and test runners print for people.
    files: ["apps/triarch/**/*.ts", "tools/**/*.ts", "test/**/*.ts"],
    rules: { "no-console": "off" },
  },
];

export default defineConfig({
  ignorePatterns: ["**/fixtures/**", "**/*.generated.ts", "**/generated/**", "**/*.cjs"],
  options: { typeAware: true },
  categories: { correctness: "off" },
  plugins: ["typescript"],
  jsPlugins: ["./tools/lint/layers.js", "./tools/lint/import-order.js", "./tools/lint/effects.js"],
  overrides,
});

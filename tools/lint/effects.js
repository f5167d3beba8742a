// Lint rule: time, randomness, disk, network and processes come from the platform, so that a simulation can replace them.

/** The values that may be imported from Node's modules with effects. Types are always allowed. */
const harmless = new Map(
  Object.entries({
    "node:child_process": [],
    "node:dgram": [],
    "node:dns/promises": [],
    "node:fs": ["constants"],
    "node:fs/promises": ["constants"],
    "node:http": ["STATUS_CODES", "ServerResponse"],
    "node:http2": ["constants", "Http2ServerResponse"],
    "node:https": [],
    "node:net": ["isIP", "isIPv4", "isIPv6"],
    "node:os": ["arch", "release"],
    "node:timers/promises": ["setImmediate"],
    "node:tls": ["checkServerIdentity", "getCACertificates"],
    "node:worker_threads": [],
  }),
);
const bannedImports = new Map([
  ["node:crypto", ["randomInt", "randomUUID"]],
  ["@triarch/base", ["systemTimers"]],
]);
const bannedCalls = new Set(["setTimeout", "setInterval"]);
const bannedMembers = new Set([
  "AbortSignal.timeout",
  "Date.now",
  "Math.random",
  "performance.now",
  ...["argv", "env", "exit", "exitCode", "hrtime", "kill", "pid", "stderr", "stdin", "stdout"].map(
    (name) => `process.${name}`,
  ),
]);

const throughPlatform = {
  meta: { type: "problem", schema: [], docs: { description: "effects go through the platform" } },
  create(context) {
    const report = (node, what) => context.report({ node, message: `${what} bypasses the platform` });
    const isGlobal = (node) => {
      for (let scope = context.sourceCode.getScope(node); scope !== null; scope = scope.upper) {
        if (scope.set.get(node.name)?.defs.length > 0) return false;
      }
      return true;
    };
    return {
      ImportDeclaration({ source: { value: module }, importKind, specifiers }) {
        if (importKind === "type") return;
        for (const specifier of specifiers.filter((candidate) => candidate.importKind !== "type")) {
          const name = specifier.imported?.name ?? "default";
          const isBanned = harmless.get(module)?.includes(name) === false || bannedImports.get(module)?.includes(name);
          if (isBanned) report(specifier, `${name} of ${module}`);
        }
      },
      CallExpression({ callee }) {
        if (bannedCalls.has(callee.name) && isGlobal(callee)) report(callee, callee.name);
      },
      NewExpression(node) {
        if (node.callee.name === "Date" && node.arguments.length === 0) report(node, "new Date()");
      },
      MemberExpression(node) {
        const name = `${node.object.name}.${node.property.name}`;
        if (bannedMembers.has(name) && isGlobal(node.object)) report(node, name);
      },
    };
  },
};

/** Visits each name that is imported from the platform's package. */
function platformImports(visit) {
  return {
    ImportDeclaration({ source, specifiers }) {
      if (source.value !== "@triarch/platform") return;
      for (const specifier of specifiers) visit(specifier, specifier.imported?.name ?? "*");
    },
  };
}

const noSystemPlatform = {
  meta: { type: "problem", schema: [], docs: { description: "only an entry point chooses the platform" } },
  create: (context) =>
    platformImports((node, name) => {
      if (name !== "systemPlatform" && name !== "*") return;
      context.report({ node, message: "systemPlatform escapes the simulation: take the platform as an argument" });
    }),
};

const noDefaultPlatform = {
  meta: { type: "problem", schema: [], docs: { description: "a forgotten platform is a compile error" } },
  create(context) {
    const report = (node) =>
      context.report({ node, message: "the platform has no default: take it as a required argument" });
    const checkFallback = ({ right }) => right.name === "systemPlatform" && report(right);
    return {
      AssignmentExpression: checkFallback,
      AssignmentPattern: checkFallback,
      LogicalExpression: checkFallback,
    };
  },
};

export default {
  meta: { name: "effects" },
  rules: {
    "through-platform": throughPlatform,
    "no-system-platform": noSystemPlatform,
    "no-default-platform": noDefaultPlatform,
  },
};

// The schema of a NodePool. docs/guides/node-pools.md explains how it is used.

const decimal = "[0-9]{1,7}([.][0-9]+)?";
/** CEL's durations have no days, so the days are parsed as hours and multiplied. */
const durationSeconds =
  "(self.contains('d') ? 24 * duration(self.split('d')[0] + 'h').getSeconds() + " +
  "duration('0s' + self.split('d')[1]).getSeconds() : duration('0s' + self).getSeconds())";
/** Node's timers overflow after 24.8 days. */
const durationDaysMax = 24;
const duration = (description: string) => ({
  type: "string",
  description,
  maxLength: 20,
  "x-kubernetes-validations": [
    rule(
      `self.matches('^(${decimal}d)?(${decimal}(h|m|s|ms))*$') && ` +
        `[${durationSeconds}].all(s, s >= 1 && s <= ${durationDaysMax * 86_400})`,
      `must be a duration from 1s to ${durationDaysMax}d, such as 90s, 5m0s, 1.5h or 2d3h`,
    ),
  ],
});
const size = (description: string) => ({ type: "integer", description, minimum: 0, maximum: 1_000 });
const dnsLabel = { type: "string", maxLength: 63, pattern: "^[a-z0-9]([-a-z0-9]*[a-z0-9])?$" };
const rule = (expression: string, message: string) => ({ rule: expression, message });

const provider = {
  type: "object",
  required: ["type"],
  properties: {
    type: { type: "string", enum: ["local", "exec"] },
    name: { ...dnsLabel, description: "for exec: the folder in each server's providers-dir" },
    parameters: {
      type: "object",
      description: "for exec: passed to the programs as PARAMETER_NAME",
      maxProperties: 50,
      additionalProperties: { type: "string", maxLength: 4_096 },
    },
    timeout: duration("for one call (default: 5m)"),
  },
  "x-kubernetes-validations": [
    rule("has(self.name) == (self.type == 'exec')", "the exec provider needs a name, and the local one takes none"),
    rule("self.type == 'exec' || !has(self.parameters)", "the local provider takes no parameters"),
    rule(
      "self.type == oldSelf.type && (!has(self.name) || !has(oldSelf.name) || self.name == oldSelf.name)",
      "the provider cannot change, because it alone can delete the machines; create another pool",
    ),
  ],
};

const taint = {
  type: "object",
  required: ["key", "effect"],
  properties: {
    key: { type: "string" },
    value: { type: "string" },
    effect: { type: "string", enum: ["NoSchedule", "PreferNoSchedule", "NoExecute"] },
  },
};

export const nodePoolProperties = {
  // With the cluster id and a suffix, a machine's name stays a DNS label.
  metadata: { type: "object", properties: { name: { ...dnsLabel, maxLength: 40 } } },
  spec: {
    type: "object",
    required: ["provider"],
    properties: {
      size: size("a fixed number of machines"),
      minSize: size("with maxSize: the pool grows for pending pods and drains idle machines"),
      maxSize: size("the maximum number of machines in service"),
      provider,
      labels: { type: "object", maxProperties: 100, additionalProperties: { type: "string" } },
      taints: { type: "array", description: "for new machines", maxItems: 20, items: taint },
      zones: {
        type: "array",
        description: "a new machine is placed in the zone with the fewest",
        maxItems: 20,
        items: dnsLabel,
      },
      maxReplacements: {
        type: "integer",
        description: "replacements in flight (default: 1)",
        minimum: 1,
        maximum: 100,
      },
      replaceAfter: duration("how long a node may be not ready (default: 5m)"),
      joinTimeout: duration("how long a created machine may take to become ready (default: 15m)"),
      idleAfter: duration("how long a machine is idle before it is drained (default: 10m)"),
      drainTimeout: duration("how long a drain may take before the idle machine returns to service (default: 10m)"),
    },
    "x-kubernetes-validations": [
      rule(
        "has(self.size) ? !has(self.minSize) && !has(self.maxSize) : has(self.minSize) && has(self.maxSize)",
        "set either size, or minSize and maxSize",
      ),
      rule("!has(self.minSize) || !has(self.maxSize) || self.minSize <= self.maxSize", "minSize exceeds maxSize"),
    ],
  },
};

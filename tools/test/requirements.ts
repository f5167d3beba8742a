// What the set-up installs, each with the skip reasons that tests give when it is missing.
import { failure, type Outcome } from "./outcome.ts";

const skipReasons = {
  packages: /not installed|Debian package|\b(busybox|iptables|containerd|strace|faketime|nft|zsh|fish|CNI)\b/,
  docker: /\bDocker\b|containers need/,
  lab: /\bthe lab needs\b/,
  browser: /\bchromium\b/,
  prometheus: /\bpromtool\b/,
  clients: /\b(kubectl|helm)\b/,
};

export type Requirement = keyof typeof skipReasons;

export const isCi = !["", "0", "false"].includes(process.env["CI"] ?? "");

/** Turns each skip for something that the set-up installs into a failure. */
export function failAvoidableSkips(outcome: Outcome): Outcome {
  let { output } = outcome;
  const cases = outcome.cases.map((test) => {
    const { name, skipReason = "" } = test;
    if (!Object.values(skipReasons).some((pattern) => pattern.test(skipReason))) return test;
    output += `\n# CI must not skip "${name}" (${skipReason}): run as root, and check the [set-up] lines`;
    return failure(name);
  });
  return { ...outcome, cases, output };
}

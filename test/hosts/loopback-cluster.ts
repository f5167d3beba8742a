// Three servers and an agent on the loopback addresses of one subnet.
import type { Test } from "tap";
import { TestHost } from "./test-host.ts";

/** @param subnet such as 127.0.71. @param flags for every server */
export async function startLoopbackCluster(t: Test, subnet: string, flags: readonly string[] = []) {
  const create = (name: string, number: number) => TestHost.create({ name, address: `${subnet}.${number}` });
  const [s1, s2, s3, a1] = await Promise.all([create("s1", 1), create("s2", 2), create("s3", 3), create("a1", 4)]);
  t.teardown(() => Promise.all([s1, s2, s3, a1].map((host) => host.destroy())));
  await s1.start("server", "--cluster-init", ...s1.onLoopback, ...flags);
  const join = async (host: TestHost, role: string, ...rest: string[]): Promise<void> => {
    const token = await s1.triarch("token", "create", "--role", role);
    await host.start(role, "--join", `https://${s1.address}:6443`, "--token", token, ...host.onLoopback, ...rest);
  };
  await Promise.all([join(s2, "server", ...flags), join(s3, "server", ...flags), join(a1, "agent")]);
  return { s1, s2, s3, a1 };
}

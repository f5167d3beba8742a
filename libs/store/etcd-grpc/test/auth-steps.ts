import type { Test } from "tap";
import { utf8 } from "@triarch/base";
import { PermissionType } from "@triarch/etcd-proto";
import { AuthClient, type MethodName, type Outcome, type RequestOf } from "./auth-client.ts";
import { startPlainPort } from "./plain-port.ts";
import { startRealEtcd } from "./real-etcd.ts";

// Makes the same calls as the same users to real etcd 3.4 and to triarch, and expects the same responses and errors.

/**
 * Intended differences, keyed by etcd 3.4's message. Later releases behave like triarch. The steps here avoid further
 * differences, which auth.test.ts covers. etcd 3.4:
 * - lets any user compact and clear alarms;
 * - does not check nested transactions, or `prev_kv` of a put inside a transaction;
 * - shows a lease's keys to any user;
 * - accepts passwords longer than 72 bytes and ignores the rest;
 * - shows the role root without its permission;
 * - rejects an old token even while authentication is disabled.
 */
const meant: ReadonlyMap<string, string> = new Map([
  ["2 auth: permission denied", "7 etcdserver: permission denied"],
  ["2 auth: user name is empty", "3 etcdserver: user name is empty"],
]);

export interface Step {
  readonly caller: string | undefined;
  readonly method: MethodName | "login" | "watch";
  readonly request: object;
}

export const step = <M extends MethodName>(caller: string | undefined, method: M, request: RequestOf<M>): Step => ({
  caller,
  method,
  request: request,
});
export const login = (name: string, password?: string): Step => ({
  caller: undefined,
  method: "login",
  request: { name, password },
});
export const watch = (caller: string, key: string, rangeEnd = ""): Step => ({
  caller,
  method: "watch",
  request: { key: utf8(key), rangeEnd: utf8(rangeEnd) },
});

async function run(client: AuthClient, { caller, method, request }: Step): Promise<unknown> {
  if (method === "login") {
    const { name, password } = request as { readonly name: string; readonly password?: string };
    return client.login(name, password);
  }
  if (method === "watch") return client.watch(request, caller ?? "");
  return client.callAs(caller, method, request);
}

export async function compare(
  t: Test,
  clients: readonly [AuthClient, AuthClient],
  steps: readonly Step[],
): Promise<void> {
  const [etcd, ours] = clients;
  for (const [i, scripted] of steps.entries()) {
    const [expected, found] = await Promise.all([run(etcd, scripted), run(ours, scripted)]);
    const name = `${i} ${scripted.caller ?? "nobody"}: ${scripted.method} ${JSON.stringify(scripted.request, bytesAsText)}`;
    t.strictSame(shown(found), meant.get(String(shown(expected))) ?? shown(expected), name);
  }
}

function shown(outcome: unknown): unknown {
  const { code, message } = outcome as Partial<Outcome>;
  return code === undefined || code === 0 ? outcome : `${code} ${message ?? ""}`;
}

function bytesAsText(_name: string, value: unknown): unknown {
  if (value instanceof Uint8Array) return Buffer.from(value).toString("latin1");
  return typeof value === "bigint" ? Number(value) : value;
}

export async function startBoth(t: Test): Promise<readonly [AuthClient, AuthClient]> {
  const dir = t.testdir({});
  const ours = await startPlainPort(dir);
  t.teardown(() => ours.close());
  const etcd = await startRealEtcd(`${dir}/etcd`);
  t.teardown(() => etcd.close());
  const clients = [new AuthClient(etcd.url), new AuthClient(ours.url)] as const;
  for (const client of clients) t.teardown(() => client.close());
  return clients;
}

export const user = (name: string): Step => step("root", "userAdd", { name, password: `${name}-pw` });
export const perm = (permType: keyof typeof PermissionType, key: string, end = "") => ({
  permType: PermissionType[permType],
  key: utf8(key),
  rangeEnd: utf8(end),
});
export const grant = (name: string, ...permission: Parameters<typeof perm>): Step =>
  step("root", "roleGrantPermission", { name, perm: perm(...permission) });
export const keyRangeOf = (key: string, rangeEnd = "") => ({ key: utf8(key), rangeEnd: utf8(rangeEnd) });

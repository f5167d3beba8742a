/**
 * V8's `gc()`, without leaving `--expose-gc` set, because compiled code is cached for one set of flags.
 *
 * @returns undefined if another thread has reset the flag meanwhile, since flags belong to the process. Try again later.
 */
export function exposedGc(): NodeJS.GCFunction | undefined {
  const { setFlagsFromString } = process.getBuiltinModule("node:v8");
  setFlagsFromString("--expose-gc");
  const collect: unknown = process.getBuiltinModule("node:vm").runInNewContext("globalThis.gc");
  setFlagsFromString("--no-expose-gc");
  return collect as NodeJS.GCFunction | undefined;
}

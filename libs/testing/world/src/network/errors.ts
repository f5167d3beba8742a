import { constants } from "node:os";

export type SystemErrorCode = keyof typeof constants.errno;

export function codedError(code: string, message: string): Error {
  return Object.assign(new Error(message), { code });
}

/** For example "connect ECONNREFUSED 10.0.0.1:6443". */
export function systemError(
  syscall: string,
  code: SystemErrorCode,
  target?: { address: string; port?: number },
): Error {
  const where = target === undefined ? "" : ` ${target.address}${target.port === undefined ? "" : `:${target.port}`}`;
  const details = { errno: -constants.errno[code], syscall, ...target };
  return Object.assign(codedError(code, `${syscall} ${code}${where}`), details);
}

export function lookupError(hostname: string): Error {
  return Object.assign(codedError("ENOTFOUND", `getaddrinfo ENOTFOUND ${hostname}`), {
    syscall: "getaddrinfo",
    hostname,
  });
}

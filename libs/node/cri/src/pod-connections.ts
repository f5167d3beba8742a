// Connects to a port on a pod's loopback address. A socket keeps the network namespace in which it was made, so a
// short-lived process makes it there. The kubelet then holds the connection itself, with its half-closes and resets.
import { spawn } from "node:child_process";
import type { Socket } from "node:net";
import { fileURLToPath } from "node:url";

const dialer = fileURLToPath(
  new URL(import.meta.url.endsWith(".ts") ? "./pod-dialer.ts" : "./pod-dialer.js", import.meta.url),
);
const dialTimeoutMs = 30_000;
const problemBytesMax = 4096;

/**
 * @param networkNamespace its file, such as `/proc/PID/ns/net`
 * @throws Error if the connection fails, or the signal aborts before it is made
 */
export function connectInPod(networkNamespace: string, port: number, signal: AbortSignal): Promise<Socket> {
  const child = spawn("nsenter", [`--net=${networkNamespace}`, process.execPath, dialer, String(port)], {
    stdio: ["ignore", "ignore", "pipe", "ipc"],
    signal,
    timeout: dialTimeoutMs,
    killSignal: "SIGKILL",
  });
  let problem = "";
  child.stderr?.setEncoding("utf8").on("data", (text: string) => (problem = (problem + text).slice(-problemBytesMax)));
  return new Promise((resolve, reject) => {
    child.on("error", reject);
    child.once("close", () => reject(new Error(problem.trim() || `no connection within ${dialTimeoutMs / 1000} s`)));
    child.once("message", (_text, handle) => {
      const socket = handle as Socket | undefined;
      if (socket === undefined) return reject(new Error("the kubelet has too many open files"));
      socket.allowHalfOpen = true;
      socket.setNoDelay(true).on("error", () => undefined);
      if (signal.aborted) socket.destroy();
      resolve(socket);
    });
  });
}

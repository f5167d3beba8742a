// A Git repository that the test commits to, served read-only over smart HTTP for a GitOps controller.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdir, writeFile } from "node:fs/promises";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { runCommand } from "@triarch/machine";
import { systemPlatform as platform } from "@triarch/platform";

export interface GitServer {
  readonly url: string;
  commit(file: string, content: string): Promise<void>;
  close(): void;
}

export async function startGitServer(folder: string, host: string): Promise<GitServer> {
  const author = ["-c", "user.name=test", "-c", "user.email=test@example.test", "-c", "commit.gpgsign=false"];
  const git = (...args: string[]) => runCommand("git", ["-C", folder, ...author, ...args], { platform });
  await mkdir(folder);
  await git("init", "--initial-branch=main");
  const server = createServer((request, response) => {
    const advertises = request.method === "GET";
    response.setHeader("content-type", `application/x-git-upload-pack-${advertises ? "advertisement" : "result"}`);
    if (advertises) response.write("001e# service=git-upload-pack\n0000");
    const args = ["upload-pack", "--stateless-rpc", ...(advertises ? ["--advertise-refs"] : []), folder];
    const child = spawn("git", args, { stdio: ["pipe", "pipe", "ignore"] });
    request.pipe(child.stdin).on("error", () => undefined);
    child.stdout.pipe(response);
  });
  await once(server.listen(0, host), "listening");
  return {
    url: `http://${host}:${(server.address() as AddressInfo).port}/shop.git`,
    async commit(file, content) {
      await writeFile(join(folder, file), content);
      await git("add", file);
      await git("commit", "--message", `Change ${file}`);
    },
    close: () => server.close().closeAllConnections(),
  };
}

import { rm } from "node:fs/promises";
import { cleanUpNodes } from "@triarch/host";
import { requireDataDirectory, topologyOf } from "@triarch/host-files";
import { takeDown } from "@triarch/provision";
import { SupervisorClient } from "@triarch/supervisor";
import { terminalProgress } from "../output/progress.ts";

export interface DownOptions {
  readonly dataDir: string;
  readonly deleteData?: boolean;
}

export async function downCommand(options: DownOptions): Promise<number> {
  const progress = terminalProgress();
  const directory = await requireDataDirectory(options.dataDir, ["local", "server", "agent"]);
  const { kind, spec, paths } = directory;
  await progress.step("Stopping processes", () => new SupervisorClient(paths).shutDown());
  await progress.step("Removing containers and networks", () =>
    kind === "local" ? takeDown(spec, paths) : cleanUpNodes(topologyOf(directory)),
  );
  if (options.deleteData === true) {
    await progress.step(
      "Deleting data",
      () => rm(paths.root, { recursive: true, force: true }),
      () => paths.root,
    );
  } else {
    console.log(`The data stays in ${paths.root}; \`triarch ${kind === "local" ? "up" : kind}\` starts it again.`);
  }
  return 0;
}

// What the operator does when `status` says that a node has set files aside.
import { expect } from "../violation.ts";
import { storageOf } from "../workload/databases.ts";
import type { Site } from "./site.ts";
import { commandsIn, type Problem } from "./status.ts";

/** Fetches them with the first of the printed commands, and deletes them with the second. */
export async function fetchSetAside(site: Site, { message, remedy = "" }: Problem): Promise<void> {
  const [, node, claim = "", time] = /^(\S+) has set aside files of (\S+) at (\S+),/.exec(message) ?? [];
  const [restore, discard] = commandsIn(remedy);
  expect(restore !== undefined && discard !== undefined, `it names no commands: ${message}; ${remedy}`);
  const [{ server }, folder] = [site, site.newName("aside")];
  await server.triarch(...restore.map((word) => (word === "DIR" ? folder : word)), `--to-time=${time}`);
  site.model.setAsideFiles.push({
    claim: claim.split("/").at(-1) ?? "",
    files: storageOf(server).filesIn(`${folder}/data`),
  });
  await server.triarch(...discard, `--node=${node}`, "--yes");
}

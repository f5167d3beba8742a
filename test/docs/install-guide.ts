// Takes commands from docs/guides/install.md, so that a test fails when the guide no longer has them.
import assert from "node:assert/strict";
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { top } from "../support/cluster.ts";
import { shellBlocks } from "./shell-blocks.ts";

const guide = await readFile(join(top, "docs/guides/install.md"), "utf8");

export function fromGuide(command: string): string {
  assert.ok(guide.includes(command), `docs/guides/install.md has: ${command}`);
  return command;
}

/** Returns the commands of the first shell block that contains `part`. */
export function blockWith(part: string): string {
  const block = shellBlocks(guide).find(({ commands }) => commands.includes(part));
  assert.ok(block !== undefined, `docs/guides/install.md has a block with: ${part}`);
  return block.commands;
}

// Executes the blocks of the recovery runbook, and of the guides that share its variables, on machines of the lab.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { dataDir, type LabHost } from "../lab/lab-host.ts";
import { top } from "../support/cluster.ts";

const guides = ["recovery-runbook.md", "recovery-key.md", "copy-and-import.md"];

type Variables = Readonly<Record<string, string>>;

export class Runbook {
  /** Every fenced block, by its heading. Later ones below the same heading are `HEADING, step N`. */
  readonly blocks = new Map<string, string>();
  readonly #executed = new Set<string>();

  constructor() {
    const page = guides.map((name) => readFileSync(join(top, "docs/guides", name), "utf8")).join("\n");
    let [heading, step] = ["", 0];
    for (const [, title, script = ""] of page.matchAll(/^#+ (.+)$|^ *```.*\n([^]*?)^ *```/gm)) {
      [heading, step] = title === undefined ? [heading, step + 1] : [title, 0];
      if (title !== undefined) continue;
      const name = step === 1 ? heading : `${heading}, step ${step}`;
      assert.ok(!this.blocks.has(name), `the runbook has "${name}" twice`);
      this.blocks.set(name, script);
    }
  }

  get unexecuted(): readonly string[] {
    return [...this.blocks.keys()].filter((name) => !this.#executed.has(name));
  }

  /**
   * `$DIR`, `$BACKUPS`, `$NAME` and `$ADDRESS` are the host's own unless they are given.
   * @returns the block's standard output. @throws Error if a command fails
   */
  async run(name: string, host: LabHost, variables: Variables = {}): Promise<string> {
    const script = this.blocks.get(name);
    assert.ok(script !== undefined, `the runbook has no block "${name}"`);
    const own = { DIR: dataDir, BACKUPS: `${dataDir}/snapshots`, NAME: host.name, ADDRESS: host.address };
    // A command that lacks --data-dir must not find the directory by default.
    const output = await host.run(script, { ...own, TRIARCH_DATA_DIR: "/root/unused", ...variables });
    this.#executed.add(name);
    return output;
  }
}

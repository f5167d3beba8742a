// Builds the files of a restore in the volume's folder `staged`, where no pod sees them. The payload is `staged/data`, or
// for a file or folder `staged/data/PATH`.
import { join } from "node:path";
import type { Readable } from "node:stream";
import type { Platform } from "@triarch/platform";
import { discard, type Home } from "../pool/home.ts";
import type { Quotas } from "../pool/quotas.ts";
import { Program, runProgram, script } from "../programs/program.ts";
import { confined, pathFunctions, tarFlags } from "../programs/sandbox.ts";
import { VolumeError } from "../programs/volume-error.ts";

export class Staging {
  readonly folder: string;
  readonly #platform: Platform;
  readonly #path: string;
  readonly #signal: AbortSignal;

  /** @param path absent for the whole volume */
  constructor(platform: Platform, home: Home, path: string | undefined, signal: AbortSignal) {
    this.folder = join(home.work, "staged");
    this.#platform = platform;
    this.#path = path ?? "";
    this.#signal = signal;
  }

  /** Empties it. Its files count for a project of their own, so that they take nothing of the live volume's size. */
  async begin(quotas: Quotas | undefined): Promise<void> {
    await discard(this.#platform, this.folder, this.#signal);
    const data = join(this.folder, "data");
    const options = { signal: this.#signal, purpose: "begin the restore" };
    await runProgram(this.#platform, script('umask 077; mkdir -p -- "$1"; chmod 777 -- "$1"', data), options);
    await quotas?.claim(data);
    await quotas?.limit(data, undefined);
  }

  /** @param source the root of a point, or of replaced files */
  async copyFrom(source: string): Promise<void> {
    const text = `${pathFunctions}
      cd /source
      if [ -z "$1" ]; then cp -aT --reflink=auto . /staged/data
      elif has . "$1"; then cp -a --reflink=auto --parents -- "./$1" /staged/data; fi`;
    const confinement = { writable: { "/staged": this.folder }, readOnly: { "/source": source } };
    const options = { signal: this.#signal, purpose: "copy the files" };
    await runProgram(this.#platform, confined(confinement, script(text, this.#path)), options);
  }

  /** @param archive has one member `data`, with all that is below it */
  async unpack(archive: Readable): Promise<void> {
    const text = `
      cd /staged
      if [ -z "$1" ]; then exec tar -x -p ${tarFlags} data; fi
      mkdir upload; tar -x -p ${tarFlags} -C upload data
      (umask 022; mkdir -p -- "$(dirname -- "data/$1")"); mv -T upload/data "data/$1"`;
    const command = confined({ writable: { "/staged": this.folder } }, script(text, this.#path));
    using tar = new Program(this.#platform, command, { signal: this.#signal, purpose: "unpack the upload" });
    tar.stdout.resume();
    // An archive that was cut at a member's end looks whole to tar, and tar may exit before the padding of a whole one.
    const receive = async (): Promise<void> => {
      for await (const chunk of archive as AsyncIterable<Buffer>)
        await new Promise((resolve) => tar.stdin.write(chunk, resolve));
      tar.stdin.end();
    };
    await Promise.all([receive(), tar.succeeded()]);
  }

  /** Puts the files on the disk. @returns whether the payload is there */
  async finish(): Promise<boolean> {
    const text = `${pathFunctions}
      sync -f -- "$1"
      if [ -z "$2" ]; then is_folder "$1/data"; else has "$1/data" "$2"; fi && echo found || echo absent`;
    const options = { signal: this.#signal, purpose: "write the files to the disk" };
    const output = await runProgram(this.#platform, script(text, this.folder, this.#path), options);
    if (output === "") throw new VolumeError("program", "the check of the restored files has printed nothing");
    return output.trim() === "found";
  }
}

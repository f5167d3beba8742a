// `triarch support-bundle`: one archive about this machine. It also works when the host is down or damaged.
import { dirname, join, resolve } from "node:path";
import { runCommand } from "@triarch/machine";
import { isCode, messageOf, OperationError } from "@triarch/operation";
import { systemPlatform, type OnPlatform } from "@triarch/platform";
import { redact } from "./redact.ts";
import { knownSecrets, sourcesOf } from "./sources.ts";

export interface BundleOptions {
  readonly dataDir: string;
  /** A .tar.gz that does not exist yet. Only its owner can read it. */
  readonly file: string;
  /** Default: that of the units. Only the names of its variables are included. */
  readonly environmentFile?: string;
  readonly signal?: AbortSignal;
}

export interface Bundle {
  readonly files: readonly string[];
  /** What could not be collected, with the cause. The archive lists it in errors.txt. */
  readonly errors: readonly string[];
}

const topFolder = "triarch-support";

/** @throws OperationError if the file exists or cannot be created */
export async function writeSupportBundle(
  { dataDir, file, environmentFile, signal }: BundleOptions,
  { platform = systemPlatform }: OnPlatform = {},
): Promise<Bundle> {
  await platform.files.writeFile(file, "", { flag: "wx", mode: 0o600 }).catch((cause: unknown) => {
    const code = isCode(cause, "EEXIST") ? "alreadyExists" : "unwritable";
    throw new OperationError(code, `cannot create ${file}: ${messageOf(cause)}`, {
      remedy: "name another file",
      cause,
    });
  });
  const folder = await platform.files.mkdtemp(join(platform.os.tmpdir(), "triarch-support-"));
  try {
    const secrets = await knownSecrets(platform, dataDir, environmentFile);
    const files: string[] = [];
    const errors: string[] = [];
    const add = async (name: string, content: string): Promise<void> => {
      const path = join(folder, topFolder, name);
      await platform.files.mkdir(dirname(path), { recursive: true });
      await platform.files.writeFile(path, redact(content, secrets));
      files.push(name);
    };
    for (const { name, read } of await sourcesOf(platform, dataDir, environmentFile)) {
      signal?.throwIfAborted();
      await read().then(
        (content) => add(name, content),
        (error: unknown) => errors.push(redact(`${name}: ${messageOf(error)}`, secrets)),
      );
    }
    if (errors.length > 0) await add("errors.txt", `${errors.join("\n")}\n`);
    await runCommand("tar", ["-czf", resolve(file), "-C", folder, topFolder], undefined, { platform });
    return { files, errors };
  } catch (error) {
    await platform.files.rm(file, { force: true });
    throw error;
  } finally {
    await platform.files.rm(folder, { recursive: true, force: true });
  }
}

import { InvalidArgumentError, Option, type Command } from "commander";
import type { Platform } from "@triarch/platform";
import { lazy } from "./action.ts";
import { duration, json } from "./options.ts";
import { targeting } from "./target.ts";

const commands = () => import("../commands/volume.ts");
const standbyCommands = () => import("../commands/volume-standby.ts");

/** Registers `triarch volume`. */
export function registerVolumeCommands(platform: Platform, program: Command): void {
  const volume = program.command("volume").description("manage the volumes of the default StorageClass");
  targeting(platform, volume.command("list"))
    .description(
      "show each claim's node, use, standby and newest copies; for one claim, all of its points and saved copies",
    )
    .argument("[selection]", "NAMESPACE, or NAMESPACE/CLAIM, which may have been deleted")
    .addOption(json())
    .action(lazy(platform, async () => (await commands()).listCommand));
  targeting(platform, volume.command("backup"))
    .description("capture claims and save them to the backups now; it fails if one does not leave its node")
    .argument("[claims...]", "NAMESPACE/NAME")
    .option("--all", "every local-path claim that has not opted out")
    .addOption(json())
    .action(lazy(platform, async () => (await commands()).backupCommand));
  const option = (flags: string, text: string, ...conflicts: string[]) => new Option(flags, text).conflicts(conflicts);
  targeting(platform, volume.command("restore"))
    .description(
      "bring back a file, a folder or all files of a claim; in place, unless --to-claim or --to-dir is given",
    )
    .argument("<claim>", "NAMESPACE/NAME; with --set-aside, also the name of a PersistentVolume")
    .option("--to-time <time>", 'the newest copy that is not later than this: RFC 3339, a local time, or "10m ago"')
    .addOption(option("--latest", "the newest copy (default)", "toTime"))
    .option("--path <path>", "only this file or folder, from the volume's root", onlyPath)
    .option("--to-claim <name>", "create this claim with the files; NAME or NAMESPACE/NAME")
    .addOption(
      option(
        "--to-dir <dir>",
        "write the files to DIR/data on this machine, or to a new subfolder if DIR exists",
        "toClaim",
        "node",
      ),
    )
    .addOption(
      option(
        "--from-dir <dir>",
        "take the files from this folder or file on this machine",
        "toTime",
        "latest",
        "toClaim",
        "toDir",
      ),
    )
    .option("--node <name>", "the node of a new claim, or of a volume whose directory or node is missing")
    .addOption(
      option(
        "--undo",
        "bring back what the last restore replaced",
        "toTime",
        "latest",
        "path",
        "toClaim",
        "toDir",
        "fromDir",
        "node",
      ),
    )
    .addOption(
      option(
        "--set-aside",
        "take the files that a node has set aside; it needs --to-dir or --to-claim",
        "fromDir",
        "undo",
      ),
    )
    .option("-y, --yes", "do not prompt before files are replaced")
    .addOption(json())
    .action(lazy(platform, async () => (await commands()).restoreCommand));
  const timeout = new Option("--timeout <duration>", "how long to wait for the node");
  targeting(platform, volume.command("accept-empty"))
    .description("give a claim whose directory or node is missing an empty volume, so that its pods start")
    .argument("<claim>", "NAMESPACE/NAME")
    .option("--node <name>", "move the claim to this node, and delete its pods on any other")
    .addOption(timeout.argParser(duration).default(duration("1m"), "1m"))
    .action(lazy(platform, async () => (await commands()).acceptEmptyCommand));
  registerStandbyCommands(platform, volume);
}

function registerStandbyCommands(platform: Platform, volume: Command): void {
  targeting(platform, volume.command("move"))
    .description("move a claim to another node with every write; its pods restart, and Ctrl-C cancels the move")
    .argument("<claim>", "NAMESPACE/NAME; the claims that share its pods move along")
    .option("--node <name>", "the target (default: the node of its standby); its own node converts a plain directory")
    .addOption(json())
    .action(lazy(platform, async () => (await standbyCommands()).moveCommand));
  targeting(platform, volume.command("promote"))
    .description("start the claims of a lost machine from their standbys; the writes that those lack are lost")
    .argument("[claim]", "NAMESPACE/NAME; the claims that share its pods are promoted too")
    .option("--from <node>", "every claim of this lost machine")
    .option("--node <name>", "take the copies on this node (default: the newest)")
    .option("-y, --yes", "do not prompt")
    .addOption(json())
    .action(lazy(platform, async () => (await standbyCommands()).promoteCommand));
  targeting(platform, volume.command("discard"))
    .description("delete the files that nodes have set aside for a claim; the claim keeps its present files")
    .argument("<claim>", "NAMESPACE/NAME, or the name of a PersistentVolume")
    .option("--node <name>", "only those on this node")
    .option("-y, --yes", "do not prompt")
    .addOption(json())
    .action(lazy(platform, async () => (await standbyCommands()).discardCommand));
}

/** Otherwise the last one would win, and the other files would silently stay missing. */
function onlyPath(path: string, previous: string | undefined): string {
  if (previous === undefined) return path;
  throw new InvalidArgumentError("--path takes one file or folder. Repeat the command for each, or pass their folder.");
}

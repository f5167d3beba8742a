import { Argument, Option, type Command } from "commander";
import { authorityNames } from "@triarch/plans";
import type { Platform } from "@triarch/platform";
import { lazy } from "./action.ts";
import { duration, json } from "./options.ts";
import { targeting } from "./target.ts";

const commands = () => import("../commands/credentials.ts");

/** Registers `recovery-key`, `secrets-encryption`, and the subcommands of `certs` and `kubeconfig` that concern the whole cluster. */
export function registerCredentialCommands(
  platform: Platform,
  program: Command,
  { certs, kubeconfig }: Record<"certs" | "kubeconfig", Command>,
): void {
  rotating(platform, certs.command("rotate-ca"))
    .description("replace CAs on all hosts, in phases and without a restart")
    .addArgument(new Argument("[names...]", "the CAs to replace (default: all)").choices(authorityNames))
    .addOption(
      new Option("--stop-after <phase>", "hold the rotation; repeat the command to continue").choices([
        "trust",
        "issue",
      ]),
    )
    .option("--force", "do not wait for agents, and invalidate kubeconfigs that were not renewed")
    .action(lazy(platform, async () => (await commands()).rotateCaCommand));
  rotating(platform, certs.command("rotate-service-account-key"))
    .description("replace the key that signs service account tokens")
    .addOption(
      new Option("--grace <duration>", "how long tokens of the old key keep working")
        .argParser(duration)
        .default(duration("24h"), "24h"),
    )
    .action(lazy(platform, async () => (await commands()).rotateServiceAccountKeyCommand));

  // The parent has this option too, and commander lets it take the value.
  kubeconfig.hook("preSubcommand", (parent, subcommand) => {
    if (parent.getOptionValueSource("dataDir") === "cli")
      subcommand.setOptionValueWithSource("dataDir", parent.getOptionValue("dataDir"), "cli");
  });
  targeting(platform, kubeconfig.command("list"))
    .description("list the kubeconfigs that have been issued and have not expired")
    .addOption(json())
    .action(lazy(platform, async () => (await commands()).kubeconfigListCommand));
  targeting(platform, kubeconfig.command("revoke <serial|user|file>"))
    .description("end the access of a kubeconfig, or of all of a user's, also on open connections")
    .action(lazy(platform, async () => (await commands()).kubeconfigRevokeCommand));
  kubeconfig
    .command("renew <file>")
    .description("give a kubeconfig a certificate from the current CA")
    .action(lazy(platform, async () => (await commands()).kubeconfigRenewCommand));

  const recoveryKey = program.command("recovery-key").description("the key that rebuilds the cluster from its backups");
  targeting(platform, recoveryKey.command("export <file>"))
    .description("write the key to a file, and remove its private half from the servers")
    .option("--keep", "leave the private half on the servers, for scheduled drills")
    .option("--new", "replace the key, if it is lost or exposed")
    .action(lazy(platform, async () => (await import("../commands/recovery-key.ts")).recoveryKeyExportCommand));

  const encryption = program.command("secrets-encryption").description("encrypt Secrets at rest, and replace the key");
  targeting(platform, encryption.command("status"))
    .description("show the keys and the Secrets that each encrypts; exit code 1 if some lack the current key")
    .addOption(json())
    .action(lazy(platform, async () => (await commands()).encryptionStatusCommand));
  rotating(platform, encryption.command("enable"))
    .description("create a key on every server and encrypt all Secrets, unless they are")
    .action(lazy(platform, async () => (await commands()).encryptionEnableCommand));
  rotating(platform, encryption.command("rotate"))
    .description("create a new key on every server and encrypt all Secrets with it")
    .action(lazy(platform, async () => (await commands()).encryptionRotateCommand));
  targeting(platform, encryption.command("export"))
    .description("print the keys, for `snapshot restore --encryption-provider-config`")
    .action(lazy(platform, async () => (await commands()).encryptionExportCommand));
}

function rotating(platform: Platform, command: Command): Command {
  return targeting(platform, command)
    .option("--no-wait", "do not wait for the servers to finish")
    .addOption(
      new Option("--timeout <duration>", "how long to wait for one phase")
        .argParser(duration)
        .default(duration("10m"), "10m"),
    );
}

import { Option, type Command } from "commander";
import type { Platform } from "@triarch/platform";
import { lazy } from "./action.ts";
import { json } from "./options.ts";
import { targeting } from "./target.ts";

/** Registers `triarch member` and `move-leader`. */
export function registerMemberCommands(platform: Platform, program: Command): void {
  const member = program.command("member").description("list and change the members of the store");
  const access = (command: Command): Command =>
    targeting(platform, command)
      .option("--endpoints <urls>", "etcd URLs to use instead of the data directory, comma-separated")
      .option("--cacert <file>", "with --endpoints: CA certificate of the etcd ports")
      .option("--cert <file>", "with --endpoints: client certificate")
      .option("--key <file>", "with --endpoints: client key")
      .addOption(json());
  const logLevel = (): Option =>
    new Option("--log-level <levels>", "log level of the server's processes (default: the cluster's)");
  access(member.command("list").description("list members and their roles")).action(
    lazy(platform, async () => (await import("../commands/member.ts")).memberListCommand),
  );
  access(
    member.command("add <name>").description("add a local server as a learner and promote it when it has caught up"),
  )
    .option("--no-promote", "leave it a learner")
    .option("--config-only", "only add the learner and print a bare API server's configuration")
    .option("--peer-url <url>", "with --config-only: the new member's peer URL")
    .option("--client-url <url>", "with --config-only: the new member's etcd URL")
    .addOption(logLevel())
    .action(lazy(platform, async () => (await import("../commands/member.ts")).memberAddCommand));
  access(member.command("promote <member>").description("make a learner that has caught up a voter")).action(
    lazy(platform, async () => (await import("../commands/member.ts")).memberPromoteCommand),
  );
  access(member.command("remove <member>").description("remove a member permanently"))
    .option("--delete-data", "also delete its data")
    .option("--leave-volumes", "do not first drain a running server whose volumes have standbys; their pods then wait")
    .action(lazy(platform, async () => (await import("../commands/member.ts")).memberRemoveCommand));
  access(
    member.command("replace <name>").description("replace a local server with an empty one that has a new member id"),
  )
    .option("--delete-data", "delete its previous data instead of keeping it")
    .addOption(logLevel())
    .action(lazy(platform, async () => (await import("../commands/member.ts")).memberReplaceCommand));
  access(
    program.command("move-leader [member]").description("transfer leadership (default: the most up-to-date voter)"),
  ).action(lazy(platform, async () => (await import("../commands/member.ts")).moveLeaderCommand));
}

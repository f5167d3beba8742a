import { Option, type Command } from "commander";
import { lazy } from "./action.ts";
import { dataDir, json } from "./options.ts";

/** Registers `triarch member` and `move-leader`. */
export function registerMemberCommands(program: Command): void {
  const member = program.command("member").description("who belongs to the cluster");
  const access = (command: Command): Command =>
    command
      .addOption(dataDir())
      .option("--endpoints <urls>", "etcd ports of a cluster elsewhere, comma-separated")
      .option("--cacert <file>", "with --endpoints: authority of the etcd ports")
      .option("--cert <file>", "with --endpoints: client certificate")
      .option("--key <file>", "with --endpoints: its key")
      .addOption(json());
  const logLevel = (): Option => new Option("--log-level <levels>", "of the master's processes").default("info");
  access(member.command("list").description("members and their roles")).action(
    lazy(async () => (await import("../commands/member.ts")).memberListCommand),
  );
  access(
    member.command("add <name>").description("start another master: a learner first, a voter when it has caught up"),
  )
    .option("--no-promote", "leave it a learner")
    .option("--config-only", "for another machine: tell the cluster and print the master's configuration")
    .option("--peer-url <url>", "with --config-only: where the others reach the master's peer port")
    .option("--client-url <url>", "with --config-only: where its etcd port is reached")
    .addOption(logLevel())
    .action(lazy(async () => (await import("../commands/member.ts")).memberAddCommand));
  access(member.command("promote <member>").description("make a learner that has caught up a voter")).action(
    lazy(async () => (await import("../commands/member.ts")).memberPromoteCommand),
  );
  access(member.command("remove <member>").description("take a master out of the cluster for good"))
    .option("--delete-data", "and delete its data")
    .addOption(logLevel())
    .action(lazy(async () => (await import("../commands/member.ts")).memberRemoveCommand));
  access(member.command("replace <name>").description("bring back a master whose disk is lost, under a new member id"))
    .option("--delete-data", "delete what is left of its data instead of keeping it beside")
    .addOption(logLevel())
    .action(lazy(async () => (await import("../commands/member.ts")).memberReplaceCommand));
  access(
    program.command("move-leader [member]").description("give leadership to a member, or to the one furthest"),
  ).action(lazy(async () => (await import("../commands/member.ts")).moveLeaderCommand));
}

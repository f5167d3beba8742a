import { Argument, Option, type Command } from "commander";
import { defaultDoctorDataDir } from "@triarch/host-files";
import { settingTable } from "@triarch/plans";
import type { Platform } from "@triarch/platform";
import { lazy } from "./action.ts";
import { addHostFlags } from "./host.ts";
import { registerCredentialCommands } from "./credentials.ts";
import { dataDir, duration, json } from "./options.ts";
import { collect, flagSyntax } from "./setting-flags.ts";

/** Registers `kubeconfig`, `certs`, `doctor`, `support-bundle` and `service`. */
export function registerHostAdminCommands(platform: Platform, program: Command): void {
  const kubeconfig = program
    .command("kubeconfig")
    .description("print a kubeconfig with a new client certificate; or list, revoke and renew them")
    .addOption(dataDir(platform))
    .option("--user <name>", "user name (default: an administrator)")
    .option("--group <name>", "group of the user (repeatable)", collect)
    .addOption(
      new Option("--ttl <duration>", "lifetime of the certificate")
        .argParser(duration)
        .default(duration("365d"), "365d"),
    )
    .option("--server <url>", "API address to use, such as a load balancer's")
    .action(lazy(platform, async () => (await import("../commands/certs.ts")).kubeconfigCommand));

  const certs = program
    .command("certs")
    .description("inspect and replace this host's certificates, and the cluster's CAs");
  const subcommand = (name: string, description: string): Command =>
    certs.command(name).description(description).addOption(dataDir(platform)).addOption(json());
  subcommand("check", "list expiry dates; exit code 1 if a certificate cannot be used").action(
    lazy(platform, async () => (await import("../commands/certs.ts")).certsCheckCommand),
  );
  subcommand("rotate", "replace all leaf certificates and keys, without a restart").action(
    lazy(platform, async () => (await import("../commands/certs.ts")).certsRotateCommand),
  );

  registerCredentialCommands(platform, program, { certs, kubeconfig });

  const doctor = program
    .command("doctor")
    .description("check this host; the role and settings apply to a host that has not joined yet")
    .addOption(dataDir(platform).default(defaultDoctorDataDir({ platform })))
    .addOption(json())
    .addOption(
      new Option("--role <role>", "intended role (default: a server that runs pods)").choices(["server", "agent"]),
    )
    .option("--cluster", "test each pair of hosts instead: ports, pod traffic, MTU, DNS and clocks")
    .addOption(new Option("--kubeconfig <file>", "test the cluster from another machine").implies({ cluster: true }))
    .option("--image <image>", "busybox image of the test pods of --cluster", "triarch/busybox:local")
    .addOption(
      new Option("--timeout <duration>", "how long --cluster waits for its pods")
        .argParser(duration)
        .default(duration("2m"), "2m"),
    )
    .action(lazy(platform, async () => (await import("../commands/doctor.ts")).doctorCommand));
  for (const name of ["name", "bind-address", "advertise-address", "port", "runtime"] as const)
    doctor.option(flagSyntax(name), settingTable[name].description);

  program
    .command("support-bundle [file]")
    .description("write this host's status, logs and settings to a .tar.gz, without credentials")
    .addOption(dataDir(platform))
    .action(lazy(platform, async () => (await import("../commands/support-bundle.ts")).supportBundleCommand));

  registerServiceCommands(
    platform,
    program.command("service").description("manage the systemd unit of a server or an agent"),
  );
}

function registerServiceCommands(platform: Platform, service: Command): void {
  const subcommand = (name: string, description: string): Command =>
    service
      .command(name)
      .description(description)
      .addArgument(new Argument("[role]", "default: the role that this host has").choices(["server", "agent"]))
      .option("--unit-dir <dir>", "only change the unit file in this folder, without calling systemctl");
  const install = subcommand("install", "write, enable and start the unit; takes the flags of `server` or `agent`");
  install
    .option("--dry-run", "print the unit and change nothing")
    .addOption(
      new Option("--wait <duration>", "how long to wait until the host is ready; 0 only starts it")
        .argParser(duration)
        .default(duration("15m"), "15m"),
    );
  addHostFlags(install, "server");
  install.action(lazy(platform, async () => (await import("../commands/service.ts")).serviceInstallCommand));
  subcommand("uninstall", "stop and remove the unit; the data stays").action(
    lazy(platform, async () => (await import("../commands/service.ts")).serviceUninstallCommand),
  );
}

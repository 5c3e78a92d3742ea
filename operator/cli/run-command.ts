import { hostname } from "node:os";
import type { Command } from "commander";
import { ConfigError, loadConfig } from "../config/config.ts";
import { armFailpoints } from "../config/failpoint.ts";
import { environmentName, type Option } from "../config/option.ts";
import { OPTIONS } from "../config/options.ts";
import { chooseConnection } from "./choose-connection.ts";
import { runOperator } from "./run-operator.ts";

/** Adds `kvorum-operator run`, which manages clusters until it receives a stop signal. */
export function addRunCommand(program: Command): void {
  const run = program
    .command("run")
    .description("run the operator until it receives SIGTERM")
    .allowExcessArguments(false)
    .addHelpText(
      "after",
      "\nEvery flag can also be set as an environment variable, such as KVORUM_OPERATOR_LOG_LEVEL for --log-level.",
    );
  for (const option of OPTIONS) run.option(flagSyntax(option), flagHelp(option));
  run.action(async (_flags: unknown, command: Command) => {
    const config = loadConfig(explicitFlags(command), process.env);
    armFailpoints(process.env["KVORUM_FAILPOINTS"]);
    if (config.image === "") {
      throw new ConfigError(
        `--image or ${environmentName({ name: "image" })} is required: set it to the operator's own image, which the members also run`,
      );
    }
    const connection = await chooseConnection(config, process.env);
    const namespace = config.namespace || connection.namespace || "default";
    await runOperator({ config, connection, namespace, identity: config.identity || hostname() });
  });
}

/**
 * Returns only the flags on the command line, without defaults, because the environment takes precedence over the
 * defaults.
 */
function explicitFlags(command: Command): Readonly<Record<string, string>> {
  const values: Record<string, string> = {};
  for (const option of command.options) {
    const value = command.getOptionValue(option.attributeName()) as string | true | undefined;
    // A boolean flag without a value is true.
    if (value !== undefined) values[option.name()] = String(value);
  }
  return values;
}

function flagSyntax({ name, kind }: Option): string {
  return kind === "switch" ? `--${name} [true|false]` : `--${name} <${kind}>`;
}

function flagHelp(option: Option): string {
  return `${option.help} (default: ${option.defaultDescription ?? option.default})`;
}

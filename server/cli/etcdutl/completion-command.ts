import type { Command } from "commander";
import { requireOneArgument } from "./cobra-arguments.ts";
import { CommandError } from "../command-error.ts";
import { subcommand } from "../command-line.ts";
import {
  bashCompletion,
  fishCompletion,
  powershellCompletion,
  zshCompletion,
  type Completion,
} from "./completion-scripts.ts";

const SHELLS: Readonly<Record<string, (name: string, completions: readonly Completion[]) => string>> = {
  bash: bashCompletion,
  zsh: zshCompletion,
  fish: fishCompletion,
  powershell: powershellCompletion,
};

/** Adds `etcdutl completion`, which prints a shell completion script for the tool's commands and flags. */
export function addCompletionCommand(program: Command): void {
  subcommand(program, "completion")
    .description("print a completion script")
    .argument("[shell]", "bash, zsh, fish or powershell")
    .addHelpText(
      "after",
      `
  source <(etcdutl completion bash)                                      # the current bash session
  etcdutl completion bash > /etc/bash_completion.d/etcdutl               # every bash session
  etcdutl completion zsh > "\${fpath[1]}/_etcdutl"                        # every zsh session (needs compinit)
  etcdutl completion fish > ~/.config/fish/completions/etcdutl.fish      # every fish session
  etcdutl completion powershell | Out-String | Invoke-Expression         # the current PowerShell session`,
    )
    .action((_shell: unknown, _flags: unknown, command: Command) => {
      const shell = requireOneArgument(command.args);
      const script = Object.hasOwn(SHELLS, shell) ? SHELLS[shell] : undefined;
      if (script === undefined)
        throw new CommandError(`invalid argument ${JSON.stringify(shell)} for "etcdutl completion"`);
      process.stdout.write(script(program.name(), collectCompletions(program, [])));
    });
}

/** Returns the completions for a command and, recursively, for its subcommands. */
export function collectCompletions(command: Command, path: readonly string[]): readonly Completion[] {
  const current: Completion = {
    path,
    commands: command.commands.map((child) => ({ name: child.name(), description: child.description() })),
    flags: [
      ...command.options.map(({ long, description, required }) => ({
        name: long ?? "",
        description,
        takesValue: required,
      })),
      { name: "--help", description: "show help", takesValue: false },
    ],
    arguments: command.name() === "completion" ? Object.keys(SHELLS) : [],
  };
  return [current, ...command.commands.flatMap((child) => collectCompletions(child, [...path, child.name()]))];
}

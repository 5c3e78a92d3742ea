/** The words that may follow a command: its subcommands, its flags, and its arguments if they come from a fixed set. */
export interface Completion {
  /** The names of the subcommands that lead to this command, without the tool's name. */
  readonly path: readonly string[];
  readonly commands: readonly { readonly name: string; readonly description: string }[];
  readonly flags: readonly { readonly name: string; readonly description: string; readonly takesValue: boolean }[];
  readonly arguments: readonly string[];
}

/** Generates the bash script. It completes words for the command typed so far, and falls back to file names. */
export function bashCompletion(tool: string, completions: readonly Completion[]): string {
  const pathPatterns = completions.filter(({ path }) => path.length > 0).map(({ path }) => `"${pathText(path)}"`);
  const cases = completions.map(
    (completion) => `    "${pathText(completion.path)}") words="${candidateWords(completion).join(" ")}" ;;`,
  );
  return `# bash completion for ${tool}
_${tool}() {
  local current="\${COMP_WORDS[COMP_CWORD]}" path="" words="" word
  for word in "\${COMP_WORDS[@]:1:COMP_CWORD-1}"; do
    case "$path $word" in
      ${pathPatterns.join(" | ")}) path="$path $word" ;;
    esac
  done
  case "$path" in
${cases.join("\n")}
  esac
  COMPREPLY=($(compgen -W "$words" -- "$current"))
}
complete -o default -F _${tool} ${tool}
`;
}

/** Generates the zsh script, which runs the bash script through bashcompinit. */
export function zshCompletion(tool: string, completions: readonly Completion[]): string {
  return `#compdef ${tool}
autoload -U +X bashcompinit && bashcompinit
${bashCompletion(tool, completions)}`;
}

/** Generates the fish script. */
export function fishCompletion(tool: string, completions: readonly Completion[]): string {
  const lines = completions.flatMap((completion) => {
    const condition = fishCondition(completion, completions);
    const commands = completion.commands.map(({ name, description }) => `-f -a ${name} -d ${singleQuote(description)}`);
    const values = completion.arguments.map((value) => `-f -a ${value}`);
    const flags = completion.flags.map(
      ({ name, description, takesValue }) =>
        `-l ${name.slice(2)}${takesValue ? " -r" : ""} -d ${singleQuote(description)}`,
    );
    return [...commands, ...values, ...flags].map((rest) => `complete -c ${tool} -n ${singleQuote(condition)} ${rest}`);
  });
  return `# fish completion for ${tool}\n${lines.join("\n")}\n`;
}

/** Returns a fish condition that is true if the user has typed this command but none of its subcommands. */
function fishCondition({ path, commands }: Completion, all: readonly Completion[]): string {
  const ancestorConditions = path.map((name) => `__fish_seen_subcommand_from ${name}`);
  const subcommands = commands.map(({ name }) => name);
  const isLeaf = subcommands.length === 0 || !all.some((completion) => completion.path.length > path.length);
  const conditions = [
    ...ancestorConditions,
    ...(isLeaf ? [] : [`not __fish_seen_subcommand_from ${subcommands.join(" ")}`]),
  ];
  return conditions.join("; and ");
}

/** Generates the PowerShell script. */
export function powershellCompletion(tool: string, completions: readonly Completion[]): string {
  const cases = completions.map(
    (completion) =>
      `    ${singleQuote(pathText(completion.path))} = @(${candidateWords(completion).map(singleQuote).join(", ")})`,
  );
  return `# powershell completion for ${tool}
Register-ArgumentCompleter -Native -CommandName ${tool} -ScriptBlock {
  param($wordToComplete, $commandAst, $cursorPosition)
  $words = @{
${cases.join("\n")}
  }
  $path = ''
  foreach ($element in $commandAst.CommandElements | Select-Object -Skip 1) {
    if ($words.ContainsKey("$path $element")) { $path = "$path $element" }
  }
  $words[$path] | Where-Object { $_ -like "$wordToComplete*" } | ForEach-Object {
    [System.Management.Automation.CompletionResult]::new($_, $_, 'ParameterValue', $_)
  }
}
`;
}

function pathText(path: readonly string[]): string {
  return path.map((name) => ` ${name}`).join("");
}

function candidateWords({ commands, flags, arguments: values }: Completion): readonly string[] {
  return [...commands.map(({ name }) => name), ...values, ...flags.map(({ name }) => name)];
}

/**
 * Wraps text in single quotes for the fish and PowerShell scripts. It removes single quotes from the text, because they
 * would end the string.
 */
function singleQuote(text: string): string {
  return `'${text.replaceAll("'", "")}'`;
}

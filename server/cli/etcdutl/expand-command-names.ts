import type { Command } from "commander";

/** Global flags that take a value. That value must not be mistaken for a command name. */
const VALUE_FLAGS = new Set(["-w", "--write-out", "--timeout"]);
/** The commands that etcd lacks need their full names, so that each of etcd's prefixes keeps its meaning. */
const OWN_COMMANDS = new Set(["convert-to-etcd"]);

/**
 * Expands the shorthands that etcd's tools accept. `help x` becomes `x --help`, and an unambiguous prefix becomes the
 * full command name.
 */
export function expandCommandNames(program: Command, args: readonly string[]): readonly string[] {
  const words = [...args];
  let parent: Command | undefined = program;
  for (let index = 0; index < words.length && parent !== undefined; index++) {
    const word: string = words[index] ?? "";
    if (VALUE_FLAGS.has(word)) index++;
    if (word.startsWith("-")) continue;
    if (parent === program && word === "help") {
      words.splice(index--, 1);
      words.push("--help");
      continue;
    }
    parent = findSubcommand(parent, word);
    if (parent !== undefined) words[index] = parent.name();
  }
  return words;
}

function findSubcommand({ commands }: Command, word: string): Command | undefined {
  const exact = commands.find((command) => command.name() === word);
  const prefixMatches = commands.filter(
    (command) => command.name().startsWith(word) && !OWN_COMMANDS.has(command.name()),
  );
  return exact ?? (prefixMatches.length === 1 ? prefixMatches[0] : undefined);
}

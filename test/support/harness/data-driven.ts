/** One argument of a directive: `key`, `key=value` or `key=(value, value)`. */
export interface DirectiveArgument {
  readonly key: string;
  readonly values: readonly string[];
}

/** One step of a script: a command line, its input, and the output that is expected. */
export interface Directive {
  readonly line: number;
  readonly command: string;
  readonly args: readonly DirectiveArgument[];
  readonly input: string;
  readonly expected: readonly string[];
}

const SEPARATOR = "----";

/**
 * Parses a data-driven test script. Comments begin with `#`. A directive's input ends at a `----` line, and its
 * expected output ends at a blank line. Output that contains blank lines starts with a second separator and ends at two
 * more.
 */
export function parseDataDriven(text: string): Directive[] {
  const lines = text.split("\n");
  const directives: Directive[] = [];
  let index = 0;
  while (index < lines.length) {
    const line = index + 1;
    const command = lines[index++]!.trim();
    if (command === "" || command.startsWith("#")) continue;
    const input: string[] = [];
    while (index < lines.length && lines[index] !== SEPARATOR) input.push(lines[index++]!);
    index++;
    const expected: string[] = [];
    if (lines[index] === SEPARATOR) {
      index++;
      while (index < lines.length && !(lines[index] === SEPARATOR && lines[index + 1] === SEPARATOR))
        expected.push(lines[index++]!);
      index += 2;
    } else {
      while (index < lines.length && lines[index]!.trim() !== "") expected.push(lines[index++]!);
    }
    directives.push({ line, ...parseDirective(command), input: input.join("\n").trim(), expected });
  }
  return directives;
}

function parseDirective(line: string): Pick<Directive, "command" | "args"> {
  const [, command, rest] = /^(\S+)\s*(.*)$/.exec(line)!;
  const args: DirectiveArgument[] = [];
  for (const [, key, list, value] of rest!.matchAll(/([^\s=]+)(?:=(?:\(([^)]*)\)|(\S*)))?/g)) {
    args.push({ key: key!, values: list === undefined ? (value === undefined ? [] : [value]) : list.split(/,\s*/) });
  }
  return { command: command!, args };
}

/** Returns the values of an argument, or an empty list if the directive does not have it. */
export function argumentValues(directive: Directive, key: string): readonly string[] {
  return directive.args.find((arg) => arg.key === key)?.values ?? [];
}

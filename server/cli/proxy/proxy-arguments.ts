import { assert, must } from "../../lib/base/assert.ts";
import type { Option, OptionKind } from "../../process/config/flags/option.ts";
import { parseOptionValue, type OptionValue, type ValueOfKind } from "../../process/config/flags/option-value.ts";

/** The definition of an etcd command that runs in front of a cluster: `etcd NAME start`. */
export interface ProxyCommand {
  readonly name: "gateway" | "grpc-proxy";
  /** The first line of `etcd NAME --help`. */
  readonly title: string;
  /** The first line of `etcd NAME start --help`. */
  readonly startTitle: string;
  readonly options: readonly Option[];
}

/** The result of parsing a command line: run with these flags, print help, or report an error. */
export type ProxyArguments =
  | { readonly kind: "run"; readonly flags: FlagValues }
  | { readonly kind: "help"; readonly text: string }
  | { readonly kind: "refused"; readonly message: string; readonly usage: string };

/** The values of a command's flags, including the defaults. */
export class FlagValues {
  readonly #values: ReadonlyMap<string, OptionValue>;

  constructor(values: ReadonlyMap<string, OptionValue>) {
    this.#values = values;
  }

  text(name: string): string {
    const value = this.#get(name);
    assert(typeof value === "string", `--${name} is a string`);
    return value;
  }

  /** Returns a string flag, or undefined if it is empty. */
  optionalText(name: string): string | undefined {
    return this.text(name) || undefined;
  }

  list(name: string): readonly string[] {
    const value = this.#get(name);
    assert(Array.isArray(value), `--${name} is a list`);
    return value as ValueOfKind["strings"];
  }

  /** Returns the value of a boolean flag. */
  isEnabled(name: string): boolean {
    const value = this.#get(name);
    assert(typeof value === "boolean", `--${name} is a boolean`);
    return value;
  }

  /** Returns a numeric flag. Durations are in milliseconds. */
  number(name: string): number {
    const value = this.#get(name);
    assert(typeof value === "number", `--${name} is a number`);
    return value;
  }

  #get(name: string): OptionValue {
    return must(this.#values.get(name), `the flag --${name} exists`);
  }
}

/**
 * Parses the arguments after `etcd NAME` in the same way as cobra, etcd's command-line library. Flags may also precede
 * `start`, and a repeated list flag accumulates its values. Without `start`, the result is the help text.
 */
export function parseProxyArguments(command: ProxyCommand, args: readonly string[]): ProxyArguments {
  const options = new Map(command.options.map((option) => [option.name, option]));
  const split = splitArguments(options, args);
  const isStart = split.positionals[0] === "start";
  if (split.isHelpRequested || !isStart)
    return { kind: "help", text: isStart ? startHelp(command) : groupHelp(command) };
  const refused = (message: string): ProxyArguments => ({ kind: "refused", message, usage: usageText(command) });
  if (split.problem !== undefined) return refused(split.problem);
  const values = new Map<string, OptionValue>();
  for (const option of command.options) {
    const texts = split.flagTexts.get(option.name) ?? [option.default];
    const text = option.kind === "strings" ? texts.filter((part) => part !== "").join() : (texts.at(-1) ?? "");
    const parsed = parseOptionValue(option, text);
    if (!parsed.ok) {
      return refused(`invalid argument ${JSON.stringify(text)} for "--${option.name}" flag: ${parsed.reason}`);
    }
    values.set(option.name, parsed.value);
  }
  return { kind: "run", flags: new FlagValues(values) };
}

interface SplitArguments {
  readonly positionals: readonly string[];
  readonly flagTexts: ReadonlyMap<string, readonly string[]>;
  readonly isHelpRequested: boolean;
  readonly problem: string | undefined;
}

function splitArguments(options: ReadonlyMap<string, Option>, args: readonly string[]): SplitArguments {
  const positionals: string[] = [];
  const flagTexts = new Map<string, string[]>();
  let isHelpRequested = false;
  let problem: string | undefined;
  for (let index = 0; index < args.length; index++) {
    const arg = must(args[index]);
    const [, name = "", value] = /^--([^=]+)(?:=(.*))?$/s.exec(arg) ?? [];
    const option = options.get(name);
    if (arg === "-h" || name === "help") isHelpRequested = true;
    else if (!arg.startsWith("-") || arg === "-") positionals.push(arg);
    else if (arg === "--") break;
    else if (name === "") problem ??= `unknown shorthand flag: '${arg.charAt(1)}' in ${arg}`;
    else if (!option) problem ??= `unknown flag: --${name}`;
    else {
      const text = value ?? (option.kind === "bool" ? "true" : args[++index]);
      if (text === undefined) problem ??= `flag needs an argument: --${name}`;
      else flagTexts.set(name, [...(flagTexts.get(name) ?? []), text]);
    }
  }
  return { positionals, flagTexts, isHelpRequested, problem };
}

function groupHelp({ name, title, startTitle }: ProxyCommand): string {
  return (
    `${title}\n\nUsage:\n  etcd ${name} [command]\n\nAvailable Commands:\n  start       ${startTitle}\n\n` +
    `Flags:\n  -h, --help   help for ${name}\n\nUse "etcd ${name} [command] --help" for more information about a command.\n`
  );
}

function startHelp(command: ProxyCommand): string {
  return `${command.startTitle}\n\n${usageText(command)}`;
}

const KIND_LABELS: Readonly<Partial<Record<OptionKind, string>>> = { bool: "" };
/** The default values that the help does not show. */
const ZERO_VALUES: ReadonlySet<string> = new Set(["", "0", "0s", "false"]);

function usageText({ name, options }: ProxyCommand): string {
  const lines = options.map(({ name: flag, kind, default: value, defaultShown, help }) => {
    const defaultText = defaultShown ?? (kind === "string" ? `"${value}"` : kind === "strings" ? `[${value}]` : value);
    const note = ZERO_VALUES.has(value) ? "" : ` (default ${defaultText})`;
    return { flag, left: `      --${flag} ${KIND_LABELS[kind] ?? kind}`.trimEnd(), right: `${help}${note}` };
  });
  lines.push({ flag: "help", left: "  -h, --help", right: "help for start" });
  const width = Math.max(...lines.map(({ left }) => left.length));
  const sorted = lines.toSorted((a, b) => (a.flag < b.flag ? -1 : 1));
  const text = sorted.map(({ left, right }) => `${left.padEnd(width)}   ${right}\n`);
  return `Usage:\n  etcd ${name} start [flags]\n\nFlags:\n${text.join("")}`;
}

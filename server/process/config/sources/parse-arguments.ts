import { findFlag } from "../flags/options.ts";
import { parseOptionValue } from "../flags/option-value.ts";
import { refusal, usageError } from "../refusal.ts";
import type { ConfigRefusal } from "../refusal.ts";
import { addRawSetting } from "./raw-settings.ts";
import type { RawSettings } from "./raw-settings.ts";
import type { Option } from "../flags/option.ts";

/** The result of parsing a command line: its settings, a request for help, or an error. */
export type ParsedArguments =
  { readonly kind: "parsed"; readonly rawSettings: RawSettings } | { readonly kind: "help" } | ConfigRefusal;

type ParsedArgument =
  | { readonly kind: "flag"; readonly name: string; readonly text: string; readonly argumentCount: 1 | 2 }
  | { readonly kind: "rest"; readonly positionalOffset: 0 | 1 }
  | { readonly kind: "help" }
  | ConfigRefusal;

/**
 * Parses a command line in the syntax of Go's flag package, which etcd's users and test suites rely on. It accepts
 * `-x`, `--x`, `--x=v` and `--x v`. A boolean takes a value only after `=`. If a flag is repeated, the last value wins.
 * `--` ends the flags.
 *
 * Parsing stops at `--help`, so an invalid flag is reported only if it comes before `--help`.
 */
export function parseArguments(args: readonly string[]): ParsedArguments {
  const rawSettings = new Map<string, string>();
  for (let i = 0; i < args.length;) {
    const parsedArgument = parseNextArgument(args[i] ?? "", args[i + 1]);
    switch (parsedArgument.kind) {
      case "flag":
        addRawSetting(rawSettings, parsedArgument.name, parsedArgument.text);
        i += parsedArgument.argumentCount;
        break;
      case "rest": {
        const positional = args[i + parsedArgument.positionalOffset];
        if (positional === undefined) return { kind: "parsed", rawSettings };
        return refusal(`${JSON.stringify(positional)} is not a valid flag`);
      }
      case "help":
      case "refused":
        return parsedArgument;
    }
  }
  return { kind: "parsed", rawSettings };
}

function parseNextArgument(argument: string, nextArgument: string | undefined): ParsedArgument {
  if (argument === "--") return { kind: "rest", positionalOffset: 1 };
  if (argument.length < 2 || !argument.startsWith("-")) return { kind: "rest", positionalOffset: 0 };
  const body = argument.slice(argument.startsWith("--") ? 2 : 1);
  if (body.startsWith("-") || body.startsWith("=")) return usageError(`bad flag syntax: ${argument}`);
  const equals = body.indexOf("=");
  const name = equals < 0 ? body : body.slice(0, equals);
  const inlineValue = equals < 0 ? undefined : body.slice(equals + 1);
  const option = findFlag(name);
  if (option === undefined) {
    return name === "help" || name === "h" ? { kind: "help" } : usageError(`flag provided but not defined: -${name}`);
  }
  if (inlineValue !== undefined) return validateFlag(option, inlineValue, 1);
  if (option.kind === "bool") return validateFlag(option, "true", 1);
  return nextArgument === undefined
    ? usageError(`flag needs an argument: -${name}`)
    : validateFlag(option, nextArgument, 2);
}

function validateFlag(option: Option, text: string, argumentCount: 1 | 2): ParsedArgument {
  const parsed = parseOptionValue(option, text);
  if (parsed.ok) return { kind: "flag", name: option.name, text, argumentCount };
  const shownValue = option.secret ? "" : ` ${JSON.stringify(text)}`;
  return usageError(
    option.kind === "bool"
      ? `invalid boolean value${shownValue} for -${option.name}: ${parsed.reason}`
      : `invalid value${shownValue} for flag -${option.name}: ${parsed.reason}`,
  );
}

import { flagNamed } from "./options.ts";
import { parseOptionValue } from "./option-value.ts";
import { refusal, usageError } from "./refusal.ts";
import type { Refusal } from "./refusal.ts";
import { give } from "./given.ts";
import type { Given } from "./given.ts";
import type { Option } from "./option.ts";

/** What a command line asks for. */
export type ParsedArguments = { readonly kind: "given"; readonly given: Given } | { readonly kind: "help" } | Refusal;

type Step =
  | { readonly kind: "flag"; readonly name: string; readonly text: string; readonly taken: 1 | 2 }
  | { readonly kind: "rest"; readonly from: 0 | 1 }
  | { readonly kind: "help" }
  | Refusal;

/**
 * Reads a command line in the syntax of Go's flag package, as etcd's users and test suites write it: `-x`, `--x`,
 * `--x=v`, `--x v`; a bool takes its value only after `=`; the later of two wins; `--` ends the flags.
 * `--help` counts where it stands: a bad flag before it is reported, one after it is not.
 */
export function parseArguments(args: readonly string[]): ParsedArguments {
  const given = new Map<string, string>();
  for (let i = 0; i < args.length;) {
    const step = readStep(args[i] ?? "", args[i + 1]);
    switch (step.kind) {
      case "flag":
        give(given, step.name, step.text);
        i += step.taken;
        break;
      case "rest": {
        const positional = args[i + step.from];
        if (positional === undefined) return { kind: "given", given };
        return refusal(`${JSON.stringify(positional)} is not a valid flag`);
      }
      case "help":
      case "refused":
        return step;
    }
  }
  return { kind: "given", given };
}

function readStep(argument: string, following: string | undefined): Step {
  if (argument === "--") return { kind: "rest", from: 1 };
  if (argument.length < 2 || !argument.startsWith("-")) return { kind: "rest", from: 0 };
  const body = argument.slice(argument.startsWith("--") ? 2 : 1);
  if (body.startsWith("-") || body.startsWith("=")) return usageError(`bad flag syntax: ${argument}`);
  const equals = body.indexOf("=");
  const name = equals < 0 ? body : body.slice(0, equals);
  const attached = equals < 0 ? undefined : body.slice(equals + 1);
  const option = flagNamed(name);
  if (option === undefined) {
    return name === "help" || name === "h" ? { kind: "help" } : usageError(`flag provided but not defined: -${name}`);
  }
  if (attached !== undefined) return checked(option, attached, 1);
  if (option.kind === "bool") return checked(option, "true", 1);
  return following === undefined ? usageError(`flag needs an argument: -${name}`) : checked(option, following, 2);
}

function checked(option: Option, text: string, taken: 1 | 2): Step {
  const parsed = parseOptionValue(option, text);
  if (parsed.ok) return { kind: "flag", name: option.name, text, taken };
  const shown = option.secret ? "" : ` ${JSON.stringify(text)}`;
  return usageError(
    option.kind === "bool"
      ? `invalid boolean value${shown} for -${option.name}: ${parsed.reason}`
      : `invalid value${shown} for flag -${option.name}: ${parsed.reason}`,
  );
}

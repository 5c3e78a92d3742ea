import { Command, InvalidArgumentError, Option } from "commander";
import { SERVER_HELP } from "../members/server-binary.ts";
import { TEST_SEED } from "./test-seed.ts";

/** Returns the command line of a suite, to which the caller adds its options. */
export function suiteCommand(name: string, description: string): Command {
  return new Command(`npm run verify -- ${name}`).description(description.replace(/(?<!\n)\n(?!\n)/g, " "));
}

/** Parses the value of a numeric option. */
export function parseNumber(text: string): number {
  const value = Number(text);
  if (text.trim() === "" || !Number.isFinite(value) || value < 0)
    throw new InvalidArgumentError("Give a number that is not negative.");
  return value;
}

/** `--server`, whose value `serverBinary` resolves. */
export function serverOption(): Option {
  return new Option("--server <name>", SERVER_HELP).default("kvorum");
}

export function seedOption(description: string): Option {
  return new Option("--seed <n>", description).argParser(parseNumber).default(TEST_SEED, "KVORUM_SEED, or 1");
}

export function keepOption(): Option {
  return new Option("--keep", "keep data and logs").default(false);
}

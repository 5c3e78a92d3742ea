import { InvalidArgumentError, Option } from "commander";

/** Declares an option whose value is a positive integer. */
export function countOption(flags: string, description: string, defaultValue?: number): Option {
  return new Option(flags, description).argParser(positiveInteger).default(defaultValue);
}

export function positiveInteger(text: string): number {
  const value = Number(text);
  if (Number.isSafeInteger(value) && value > 0) return value;
  throw new InvalidArgumentError("It must be a positive integer.");
}

export function nonNegativeInteger(text: string): number {
  if (/^\d+$/.test(text) && Number.isSafeInteger(Number(text))) return Number(text);
  throw new InvalidArgumentError("It must be 0 or a positive integer.");
}

export function positiveNumber(text: string): number {
  const value = Number(text);
  if (Number.isFinite(value) && value > 0) return value;
  throw new InvalidArgumentError("It must be a positive number.");
}

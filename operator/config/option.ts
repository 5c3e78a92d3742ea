import { durationMs } from "../types/schema/duration.ts";

/** An address to listen on. */
export interface ListenAddress {
  readonly host: string;
  readonly port: number;
}

/** The type of the parsed value for each kind of setting. */
export interface ValueOfKind {
  readonly switch: boolean;
  readonly text: string;
  /** A DNS name, without a final dot. */
  readonly domain: string;
  readonly list: readonly string[];
  readonly count: number;
  /** Labels or annotations, written as a JSON object. */
  readonly entries: Readonly<Record<string, string>>;
  /** A duration in milliseconds. */
  readonly duration: number;
  /** An address to listen on. Undefined disables the listener. */
  readonly address: ListenAddress | undefined;
}

/** The definition of one setting, from which its flag, its environment variable and its help text are derived. */
export interface Option {
  readonly name: string;
  readonly kind: keyof ValueOfKind;
  /** The default as a user would type it. For the kinds `text` and `list`, "" means no value. */
  readonly default: string;
  readonly help: string;
  /** The text that the help shows instead of an empty default. */
  readonly defaultDescription?: string;
  /** The allowed values. */
  readonly choices?: readonly string[];
  readonly min?: number;
  readonly max?: number;
}

/** A parsed value, or a description of the valid values. */
export type ParseResult = { readonly value: unknown } | { readonly problem: string };

/** Returns the name of a setting's environment variable, such as KVORUM_OPERATOR_LOG_LEVEL for `--log-level`. */
export function environmentName({ name }: Pick<Option, "name">): string {
  return `KVORUM_OPERATOR_${name.toUpperCase().replaceAll("-", "_")}`;
}

/** Parses the value of one setting. */
export function parseOption(option: Option, text: string): ParseResult {
  if (option.choices !== undefined && !option.choices.includes(text)) {
    return { problem: `must be ${option.choices.join(" or ")}` };
  }
  switch (option.kind) {
    case "switch":
      if (text === "true" || text === "false") return { value: text === "true" };
      return { problem: "must be true or false" };
    case "text":
      return { value: text };
    case "domain":
      return parseDomain(text);
    case "list":
      return parseList(text);
    case "entries":
      return parseEntries(text);
    case "count":
      return parseCount(option, text);
    case "duration":
      return parseDuration(option, text);
    case "address":
      return parseAddress(text);
  }
}

function parseDomain(text: string): ParseResult {
  const value = text.replace(/\.$/, "");
  const isName = value.split(".").every((label) => /^[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?$/.test(label));
  return isName ? { value } : { problem: "must be a lower-case DNS name, such as cluster.local" };
}

function parseList(text: string): ParseResult {
  const items = text.split(",").map((item) => item.trim());
  if (text.trim() === "") return { value: [] };
  if (items.includes("")) return { problem: "must be a comma-separated list of names, such as team-a,team-b" };
  return { value: [...new Set(items)] };
}

function parseEntries(text: string): ParseResult {
  const invalid = { problem: 'must be a JSON object of strings, such as {"team":"storage"}' };
  try {
    const value: unknown = JSON.parse(text);
    const isObject = typeof value === "object" && value !== null && !Array.isArray(value);
    return isObject && Object.values(value).every((entry) => typeof entry === "string") ? { value } : invalid;
  } catch {
    return invalid;
  }
}

function parseCount({ min = 0, max = Number.MAX_SAFE_INTEGER }: Option, text: string): ParseResult {
  const count = Number(text);
  if (/^\d+$/.test(text) && count >= min && count <= max) return { value: count };
  return { problem: `must be a whole number from ${String(min)} to ${String(max)}` };
}

function parseDuration({ min = 0, max = Number.MAX_SAFE_INTEGER }: Option, text: string): ParseResult {
  const ms = durationMs(text);
  if (ms === undefined) return { problem: "must be a duration such as 500ms, 30s, 10m or 1h30m" };
  if (ms < min || ms > max) return { problem: `must be from ${String(min / 1000)}s to ${String(max / 1000)}s` };
  return { value: ms };
}

/** Parses a listen address. As in Go, `:8080` means all addresses of the machine. `0` disables the listener. */
function parseAddress(text: string): ParseResult {
  if (text === "0") return { value: undefined };
  const [, bracketed, unbracketed = "", digits = ""] = /^(?:\[([^\]]+)\]|([^:]*)):(\d+)$/.exec(text) ?? [];
  const port = Number(digits);
  if (digits === "" || port > 65_535) return { problem: "must be :PORT, HOST:PORT, [IPv6]:PORT, or 0 to disable it" };
  return { value: { host: bracketed ?? unbracketed, port } };
}

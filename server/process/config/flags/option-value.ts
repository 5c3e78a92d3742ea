import { unreachable } from "../../../lib/base/assert.ts";
import { parseDuration } from "../values/duration.ts";
import { parseFeatureGates } from "./feature-gates.ts";
import type { FeatureGates } from "./feature-gates.ts";
import { parseBool, parseInteger } from "../values/go-value.ts";
import { accepted, rejected } from "../parsed.ts";
import type { Parsed } from "../parsed.ts";
import { lookAlikeInValue } from "../sources/look-alike.ts";
import { parseServerUrls } from "../values/server-url.ts";
import type { ServerUrl } from "../values/server-url.ts";
import type { Option, OptionKind } from "./option.ts";

/** The type of the parsed value for each kind of flag. Durations are in milliseconds. */
export interface ValueOfKind {
  readonly bool: boolean;
  readonly string: string;
  readonly strings: readonly string[];
  readonly int: number;
  readonly uint: number;
  readonly uint32: number;
  readonly duration: number;
  readonly urls: readonly ServerUrl[];
  readonly "feature-gates": FeatureGates;
}

/** The value of any flag. */
export type OptionValue = ValueOfKind[OptionKind];

/** Parses the value of one flag. */
export function parseOptionValue(option: Option, text: string): Parsed<OptionValue> {
  const lookAlike = option.secret ? undefined : lookAlikeInValue(text);
  if (lookAlike !== undefined) return rejected(lookAlike);
  if (option.choices !== undefined && !option.choices.includes(text)) {
    const remedy = `it must be ${option.choices.map((choice) => JSON.stringify(choice)).join(" or ")}`;
    return rejected(option.echoesInvalidChoice ? `invalid value ${JSON.stringify(text)}: ${remedy}` : remedy);
  }
  switch (option.kind) {
    case "bool":
      return parseBool(text);
    case "string":
      return accepted(text);
    case "strings":
      return accepted(text === "" ? [] : text.split(","));
    case "int":
    case "uint":
    case "uint32":
      return parseInteger(text, option.kind);
    case "duration":
      return parseDuration(text);
    case "urls":
      return parseUrlsOrDefault(option, text);
    case "feature-gates":
      return parseFeatureGates(text);
    default:
      return unreachable(option.kind);
  }
}

/** Parses a list of URLs. As in etcd, an empty list selects the default. */
function parseUrlsOrDefault(option: Option, text: string): Parsed<readonly ServerUrl[]> {
  const effective = text === "" ? option.default : text;
  return effective === "" ? accepted([]) : parseServerUrls(effective);
}

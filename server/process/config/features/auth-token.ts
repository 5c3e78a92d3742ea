import { parseDuration } from "../values/duration.ts";
import { accepted, rejected } from "../parsed.ts";
import type { Parsed } from "../parsed.ts";

/** etcd's default lifetime for a `jwt` token without a `ttl` option. */
const DEFAULT_TTL_MS = 5 * 60 * 1000;
const KNOWN_JWT_OPTIONS = new Set(["sign-method", "pub-key", "priv-key", "ttl"]);

/** The parsed value of `--auth-token`, which selects the type of token that users get. */
export type AuthTokenConfig =
  /** Password login is disabled. */
  | { readonly kind: "none" }
  | { readonly kind: "simple" }
  | {
      readonly kind: "jwt";
      readonly signMethod: string;
      readonly publicKeyFile: string | undefined;
      readonly privateKeyFile: string | undefined;
      readonly ttlMs: number;
      /** The names of unrecognized options. As in etcd, they only cause a warning. */
      readonly unknownOptions: readonly string[];
    };

/** Parses a token type and its options, such as `jwt,pub-key=FILE,priv-key=FILE,sign-method=RS256,ttl=10m`. */
export function parseAuthToken(text: string): Parsed<AuthTokenConfig> {
  const [kind = "", ...pairs] = text.split(",");
  const options = new Map<string, string>();
  for (const pair of pairs) {
    const [name = "", value, ...rest] = pair.split("=");
    if (value === undefined || rest.length > 0)
      return invalidOptions(`${JSON.stringify(pair)} must have the form name=value`);
    if (options.has(name)) return invalidOptions(`${name} is set twice`);
    options.set(name, value);
  }
  switch (kind) {
    case "":
      return accepted({ kind: "none" });
    case "simple":
      return accepted({ kind: "simple" });
    case "jwt":
      return parseJwtOptions(options);
    default:
      return invalidOptions(`unknown token type ${JSON.stringify(kind)}: use "simple" or "jwt"`);
  }
}

/** Checks whether the cost is in the range that bcrypt supports. */
export function isValidBcryptCost(cost: number): boolean {
  return cost >= 4 && cost <= 31;
}

function parseJwtOptions(options: ReadonlyMap<string, string>): Parsed<AuthTokenConfig> {
  const signMethod = options.get("sign-method");
  if (!signMethod) return invalidOptions("jwt needs a sign-method, such as sign-method=RS256");
  const ttl = options.get("ttl");
  const ttlMs = ttl ? parseDuration(ttl) : accepted(DEFAULT_TTL_MS);
  if (!ttlMs.ok) return invalidOptions(`ttl must be a duration such as 5m, not ${JSON.stringify(ttl)}`);
  return accepted({
    kind: "jwt",
    signMethod,
    publicKeyFile: options.get("pub-key") || undefined,
    privateKeyFile: options.get("priv-key") || undefined,
    ttlMs: ttlMs.value,
    unknownOptions: [...options.keys()].filter((name) => !KNOWN_JWT_OPTIONS.has(name)),
  });
}

function invalidOptions(reason: string): Parsed<AuthTokenConfig> {
  return rejected(`--auth-token: auth: invalid auth options: ${reason}`);
}

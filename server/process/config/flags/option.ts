/** The type of a flag, which determines how its value is parsed and validated. */
export type OptionKind =
  "bool" | "string" | "strings" | "int" | "uint" | "uint32" | "duration" | "urls" | "feature-gates";

/**
 * Whether a flag has an effect. `works` means that it has the same effect as in etcd. `ignored` means that it has no
 * effect, because Kvorum does not have the feature that the flag tunes.
 */
export type OptionStatus = "works" | "ignored";

/** The definition of one flag. The command line, the environment, the configuration file and the help all use it. */
export interface Option {
  readonly name: string;
  readonly kind: OptionKind;
  /** The default as a user would type it. It is parsed like any other value. */
  readonly default: string;
  /**
   * The default to show in the help instead of `default`, for example if the real default is derived from other flags.
   */
  readonly defaultShown?: string;
  readonly help: string;
  readonly status: OptionStatus;
  /** The allowed values. */
  readonly choices?: readonly string[];
  /**
   * Whether the error for a value outside `choices` quotes that value. etcd does this for flags that once accepted
   * several values.
   */
  readonly echoesInvalidChoice?: true;
  /** Whether the value must be left out of messages and /debug/vars. A URL may hold a password. */
  readonly secret?: true;
  /** etcd's deprecation warning, which is logged if the flag is set. */
  readonly deprecation?: string;
}

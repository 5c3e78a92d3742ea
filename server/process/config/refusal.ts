/**
 * The reason why the server refuses to start.
 *
 * - Exit code 2 means a command-line syntax error. The message is written to stderr, followed by the usage text.
 * - Exit code 1 means an invalid setting. The message is logged in the `error` field of a `failed to verify flags`
 *   line.
 */
export interface ConfigRefusal {
  readonly kind: "refused";
  readonly exitCode: 1 | 2;
  readonly message: string;
}

/** A warning to log once the logger has been created. */
export interface ConfigWarning {
  readonly message: string;
  readonly fields: Readonly<Record<string, string>>;
}

/** Creates a refusal for a command line that cannot be parsed. */
export function usageError(message: string): ConfigRefusal {
  return { kind: "refused", exitCode: 2, message };
}

/** Creates a refusal for invalid settings. */
export function refusal(message: string): ConfigRefusal {
  return { kind: "refused", exitCode: 1, message };
}

/** Creates a warning with optional log fields. */
export function warning(message: string, fields: Readonly<Record<string, string>> = {}): ConfigWarning {
  return { message, fields };
}

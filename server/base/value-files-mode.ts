/**
 * The values of `--value-files`. With `auto` and `on`, a new data directory gets value files. Only `on` enables them in
 * an existing one.
 */
export const VALUE_FILES_MODES = ["auto", "on", "off"] as const;

/** One of `VALUE_FILES_MODES`. */
export type ValueFilesMode = (typeof VALUE_FILES_MODES)[number];

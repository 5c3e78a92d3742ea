import { parseArgs, type ParseArgsOptionsConfig } from "node:util";
import { serverBinary } from "../members/server-binary.ts";
import { TEST_SEED } from "./test-seed.ts";

/** The options that all randomized harnesses share. Each harness also lists them in its help text. */
const COMMON = {
  seed: { type: "string", default: String(TEST_SEED) },
  server: { type: "string", default: "kvorum" },
  keep: { type: "boolean", default: false },
  help: { type: "boolean", default: false },
} as const satisfies ParseArgsOptionsConfig;

/**
 * Parses a harness's arguments and resolves the server that they name. With --help, it prints the help text and exits.
 */
export function harnessArguments<const Options extends ParseArgsOptionsConfig>(help: string, harnessOptions: Options) {
  const { values: common } = parseArgs({ options: COMMON, strict: false });
  if (common.help === true) {
    console.log(help);
    process.exit(0);
  }
  const { values } = parseArgs<{ options: Options & typeof COMMON }>({ options: { ...harnessOptions, ...COMMON } });
  return { values, binary: serverBinary(String(common.server)) };
}

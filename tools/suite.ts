import { SUITES, suite, testFiles } from "./verify/suites.ts";

/**
 * `npm run suite -- NAME [ARGS]`: runs one suite with the given arguments. The special name `files` runs the given test
 * files with vitest.tiers.config.ts, which covers the tests that `npm test` omits.
 */
const [name = "", ...args] = process.argv.slice(2);
if (name !== "files" && !Object.hasOwn(SUITES, name)) {
  console.error(
    `Usage: npm run suite -- NAME [ARGS]\n       npm run suite -- files PATH…\n\nSuites: ${Object.keys(SUITES).join(", ")}`,
  );
  process.exit(name === "" || name === "--help" ? 0 : 1);
}
const command = name === "files" ? testFiles(...args) : suite(name as keyof typeof SUITES, ...args);
process.execve?.("/usr/bin/env", ["env", ...command], process.env);

import { InvalidArgumentError, Option } from "commander";
import { serverOption } from "#/test/support/harness/suite-command.ts";
import { etcdContender, KVORUM, parseContender, type Contender } from "./contender.ts";
import { extraContenders } from "./extra-contenders.ts";
import { countOption, nonNegativeInteger, positiveInteger } from "./numbers.ts";
import { NO_FOLDER, RESULT_FOLDER } from "./result-files.ts";
import { DEFAULT_MAX_REPEATS } from "./rounds.ts";

/** The maximum value size. A transaction of 100 values of this size fits within the default --max-request-bytes. */
const MAX_VALUE_BYTES = 15_000;

export const SERVER = serverOption();
export const FLAGS = new Option(
  "--flags <flags>",
  'extra flags for that server, as in --flags="--backend-batch-limit=100 --backend-batch-interval=10ms"',
).default("", "none");
export const ALSO = new Option(
  "--also <server>",
  "one more column: a name or path as for --server, or an earlier commit, followed by its own flags. Repeatable, as in " +
    '--also HEAD~3 --also ../before/dist/bin/etcd --also "kvorum --backend-batch-limit=100"',
).argParser((text, earlier: readonly string[] | undefined) => [...(earlier ?? []), text]);
export const ONLY_SIDE = new Option("--only <server>", "only this side of the comparison").choices(["etcd", "kvorum"]);
export const MAX_REPEATS = new Option(
  "--max-repeats <n>",
  "how often to repeat a round in which the machine was disturbed; 0 never repeats",
)
  .argParser(nonNegativeInteger)
  .default(DEFAULT_MAX_REPEATS);
export const OUT = new Option(
  "--out <folder>",
  `where to write Markdown and JSON; "${NO_FOLDER}" writes nothing. The default folder gets no JSON`,
).default(RESULT_FOLDER, "test/bench/results");

/** The values of `SERVER`, `FLAGS`, `ALSO` and `OUT`. */
export interface ComparisonValues {
  readonly server: string;
  readonly flags: string;
  readonly also?: readonly string[];
  readonly out: string;
}

export interface ComparisonOptions {
  /** The servers to compare. etcd comes first. */
  readonly contenders: readonly Contender[];
  readonly out: string;
}

/** Returns the server of --server and --flags, and then those of --also. */
export function kvorumContenders({ server, flags, also = [] }: ComparisonValues, memoryLimitMib?: number): Contender[] {
  return [parseContender(KVORUM, `${server} ${flags}`, memoryLimitMib), ...extraContenders(also, memoryLimitMib)];
}

/** The value of `ONLY_SIDE`. */
export type Side = "etcd" | "kvorum";

/** Returns etcd and then the servers of `kvorumContenders`, or only one side. */
export function sideContenders(values: ComparisonValues, only: Side | undefined): readonly Contender[] {
  return [...(only === "kvorum" ? [] : [etcdContender()]), ...(only === "etcd" ? [] : kvorumContenders(values))];
}

export function roundsOption(defaultValue: number): Option {
  return countOption("--rounds <n>", "number of rounds, each with fresh members; the median is reported", defaultValue);
}

export function keysOption(defaultValue: number): Option {
  return countOption("--keys <n>", "keys in the store", defaultValue);
}

export function valueBytesOption(defaultValue: number): Option {
  return new Option("--value-bytes <n>", "size of each value").default(defaultValue).argParser((text) => {
    if (positiveInteger(text) <= MAX_VALUE_BYTES) return Number(text);
    throw new InvalidArgumentError(
      `It must be at most ${String(MAX_VALUE_BYTES)}, so that 100 puts fit in one request.`,
    );
  });
}

/** Declares --memory-limit. `scope` says what the limit applies to. */
export function memoryLimitOption(scope: string, defaultValue?: number): Option {
  const description = `the memory limit ${scope}, page cache included. Needs root and cgroup v1`;
  return countOption("--memory-limit <MiB>", description, defaultValue);
}

/** Declares --case, whose value is the list of the distinct names that were given. */
export function caseOption(description: string, cases: readonly { readonly name: string }[]): Option {
  const names = cases.map(({ name }) => name);
  return new Option("--case <name>", `${description}: ${names.join(", ")}. Repeatable (default: all)`).argParser(
    (name, earlier: readonly string[] | undefined) => {
      if (names.includes(name)) return [...new Set([...(earlier ?? []), name])];
      throw new InvalidArgumentError(`It must be one of ${names.join(", ")}.`);
    },
  );
}

/** Declares --only with a regular expression. */
export function patternOption(description: string): Option {
  return new Option("--only <regexp>", description).argParser((text) => {
    try {
      return new RegExp(text);
    } catch (error) {
      throw new InvalidArgumentError(String(error));
    }
  });
}

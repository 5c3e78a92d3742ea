import { join } from "node:path";
import { SERVER_HELP } from "../../support/members/server-binary.ts";
import { parseContender, type Contender } from "./contender.ts";

/** The options that choose the servers and the result folder of a comparison. */
export const COMPARISON_OPTIONS = {
  server: { type: "string", default: "kvorum" },
  flags: { type: "string", default: "" },
  also: { type: "string", multiple: true },
  out: { type: "string", default: join(import.meta.dirname, "../results") },
  help: { type: "boolean", default: false },
} as const;

export const COMPARISON_HELP = `  --server NAME      ${SERVER_HELP}
  --flags=FLAGS      extra flags for that server, as in --flags="--backend-batch-limit=100"
  --also SERVER      one more column: a name or path as for --server, followed by its own flags. Repeatable
  --out FOLDER       where to write Markdown and JSON; "none" writes nothing (default test/bench/results)`;

export interface ComparisonOptions {
  /** The servers to compare. etcd comes first. */
  readonly contenders: readonly Contender[];
  readonly out: string | undefined;
}

/** Interprets the parsed values of `COMPARISON_OPTIONS`. */
export function comparisonOptions(
  values: { readonly server: string; readonly flags: string; readonly also?: readonly string[]; readonly out: string },
  etcdFlags = "",
): ComparisonOptions {
  return {
    contenders: [
      parseContender("etcd", `etcd-3.7 ${etcdFlags}`),
      parseContender("Kvorum", `${values.server} ${values.flags}`),
      ...(values.also ?? []).map((text, index) => parseContender(`Kvorum ${String(index + 2)}`, text)),
    ],
    out: values.out === "none" ? undefined : values.out,
  };
}
